module example

go 1.27.0

require (
	github.com/gomodule/redigo v1.9.3
	locklab/adapter v0.0.0
)

replace locklab/adapter => ../
