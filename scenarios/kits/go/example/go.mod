module example

go 1.21

require (
	github.com/gomodule/redigo v1.9.2
	locklab/adapter v0.0.0
)

replace locklab/adapter => ../
