module program

go 1.27.0

require locklab/adapter v0.0.0

replace locklab/adapter => ../../../go
