# The generated completions of quorate in fish call these functions. `__quorate_commands` lists the path of each command.
function __quorate_ids
    string match -qr -- '--(url|token)' (commandline -opc); or quorate completion fish --ids $argv[1] 2>/dev/null
end
function __quorate_at
    set -l place
    for word in (commandline -opc)[2..]
        if contains -- "$place$word" $__quorate_commands
            set place "$place$word "
        end
    end
    test (string trim -- "$place") = "$argv[1]"
end
