# Health checks of the computer

health-tools-tested = { $tools }. The node encoded a test frame and ran a script in Deno.
health-tools-fault = The tools do not work: { $why }.
health-tools-repair = The node reinstalls damaged tools automatically. If the problem stays, check the limits of the service and read the log.
health-tools-restart = Fix the cause, then restart the node.
health-search = Search
health-search-failed = The search index could not be updated, so searches miss videos ({ $why }).
health-search-do = Check the disk. Then stop the node, delete the folder “search” in the data folder, and start the node.
health-permissions = Permissions
health-permissions-open = All users of this computer can read the secret file { $name } in the data folder.
health-permissions-do = Run “chmod 700” on the data folder. On exFAT and NTFS, mount the disk with umask=077 and the uid of the node’s user.

# Faults of the tools

reason-tools-no-retry = Fix the cause, then restart the node.
reason-tools-noexec = the tools folder is on a disk that does not allow programs (noexec); choose a folder on another disk with --tools-dir
reason-tools-read-only = the tools folder is read-only or belongs to another user; choose another folder with --tools-dir
reason-tools-file-system = the file system of the tools folder cannot store the tools; choose a folder on another disk with --tools-dir
reason-tools-pip = could not install pip: { $why }
reason-tools-pip-missing = Python cannot install packages because pip is missing; on Debian, run `apt install python3-venv`
reason-tools-filtered = { $name } was killed by the system call filter of the service (SIGSYS); add SystemCallErrorNumber=EPERM to the systemd unit
reason-tools-processor = { $name } needs an instruction that this processor lacks (SIGILL); in a virtual machine, choose the processor type `host`
reason-tools-overloaded = { $name } did not finish its test; the computer may be overloaded or short of memory
reason-tools-broken = { $name } failed its test: { $why }
reason-tools-no-frame = the test frame is missing
