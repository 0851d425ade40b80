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

-- The reader stores each event once, so its table needs no such key.
CREATE TABLE ledger (
    id       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    customer text    NOT NULL,
    number   bigint  NOT NULL,
    product  text    NOT NULL REFERENCES products,
    cents    integer NOT NULL
);

-- The reader's next offset in each partition.
CREATE TABLE positions (partition bigint PRIMARY KEY, next bigint NOT NULL);

-- The events that the reader has set aside.
CREATE TABLE rejected (
    partition bigint,
    position  bigint,
    body      bytea,
    error     text NOT NULL,
    PRIMARY KEY (partition, position)
);
