CREATE TABLE products (name text PRIMARY KEY);
INSERT INTO products VALUES ('storage'), ('traffic');

-- The worker can get an event twice. The unique key makes that harmless.
CREATE TABLE charges (
    id       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    customer text    NOT NULL,
    number   bigint  NOT NULL,
    product  text    NOT NULL REFERENCES products,
    cents    integer NOT NULL,
    UNIQUE (customer, number)
);

-- Package pgsink stores each event once, so this table needs no such key.
CREATE TABLE ledger (
    id       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    customer text    NOT NULL,
    number   bigint  NOT NULL,
    product  text    NOT NULL REFERENCES products,
    cents    integer NOT NULL
);
