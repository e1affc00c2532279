module lab

go 1.15
