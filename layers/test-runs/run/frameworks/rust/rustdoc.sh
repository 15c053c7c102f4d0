# Stands in for rustdoc, with its arguments, so that doctests are selected like a test program.
case " $* " in *' --test '*) exec sh "$QUORATE_TEST_IN/select" "$QUORATE_RUSTDOC" "$@" ;; esac
exec "$QUORATE_RUSTDOC" "$@"
