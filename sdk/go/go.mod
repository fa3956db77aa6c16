module payledger

go 1.19
