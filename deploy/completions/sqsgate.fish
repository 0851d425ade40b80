# sqsgate completes the command line that it finds in COMP_LINE.
function __sqsgate_complete
    set -lx COMP_LINE (commandline -cp)
    set -l candidates (command sqsgate)
    if set -q candidates[1]
        set -l flag (commandline -ct | string match -r -- '^--[^=]*=')
        printf '%s\n' "$flag"$candidates
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c sqsgate -f -a '(__sqsgate_complete)'
