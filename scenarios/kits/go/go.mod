module locklab/adapter

go 1.21
