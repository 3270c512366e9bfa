module locklab/adapter

go 1.27.0
