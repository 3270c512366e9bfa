module program

go 1.21

require locklab/adapter v0.0.0

replace locklab/adapter => ../../../go
