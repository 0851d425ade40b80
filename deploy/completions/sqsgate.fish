# sqsgate completes the command line that it finds in COMP_LINE.
function __sqsgate_complete
    set -lx COMP_LINE (commandline -cp)
    command sqsgate
end
complete -c sqsgate -a '(__sqsgate_complete)'
complete -c sqsgate -n __fish_use_subcommand -f
