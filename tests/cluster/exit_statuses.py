"""The exit statuses of payledger and payledgerd."""

DONE, REFUSED, USAGE, UNKNOWN, UNREACHABLE = range(5)
DATA_STATUS = 65
DISK_STATUS = 74
AGAIN_STATUS = 75
CONFIG_STATUS = 78
