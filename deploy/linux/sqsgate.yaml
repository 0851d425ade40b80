# Settings of the sqsgate service. `sqsgate serve --help-all` lists them all. Check changes with:
#   sudo -u sqsgate sqsgate check --offline --config /etc/sqsgate/sqsgate.yaml

# Require signatures before you listen on other interfaces.
listen: 127.0.0.1:9324
admin_listen: 127.0.0.1:9325
# auth:
#   mode: sigv4
#   keys_file: /etc/sqsgate/keys.yaml
# With signatures, the console, backups and commands such as `sqsgate queues` need a token.
# admin_token_file: /etc/sqsgate/admin-token
# The Topic API then needs a login. Put SQSGATE_TOPICD_PASSWORD into /etc/sqsgate/sqsgate.env.
# topicd: {user: app}

# To store queues in a YDB cluster, replace data_dir with the settings below it.
data_dir: /var/lib/sqsgate/data
# ydb: grpcs://ydb.example.com:2135/eu/prod
# ydb_token_file: /etc/sqsgate/ydb-token

# queues:
#   - name: orders
#     attributes: {VisibilityTimeout: 60}
