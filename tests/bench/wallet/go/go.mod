// ../programs.py builds in a copy, to which Go adds the indirect requirements.
module wallet

go 1.27

require (
	github.com/jackc/pgx/v5 v5.14.1
	shardbus v0.0.0
)

replace shardbus => ../../../../bindings/go
