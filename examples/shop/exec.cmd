@rem The npm scripts begin with "exec", so that signals reach Node.js instead of a shell.
@rem The shell of Windows has no such command, and runs this file instead.
@%*
