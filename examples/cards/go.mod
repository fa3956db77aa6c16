module cards

go 1.19

require payledger v0.0.0

replace payledger => ../../sdk/go
