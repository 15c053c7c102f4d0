variables:
  GLOBAL: child

show:
  script: echo "global=$GLOBAL own=[$OWN] form=[$FORM]"
