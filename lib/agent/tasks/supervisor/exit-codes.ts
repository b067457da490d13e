/** The supervisor's exit code if another one runs in the same directory. The agent should connect to the other one. */
export const EXIT_IN_USE = 3;
/** The supervisor's exit code for any other failure to start, such as an unreadable journal. */
export const EXIT_BROKEN = 6;
