// ../programs.py adds the indirect requirements to a copy of this file.
module wallet

go 1.25.0

require (
	github.com/jackc/pgx/v5 v5.13.0
	shardbus v0.0.0
)

replace shardbus => ../../../../bindings/go
