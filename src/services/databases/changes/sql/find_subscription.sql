-- Finds the subscription of an import or a move.
-- The placeholder is an expression for the database's name.

SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid
WHERE datname = {} AND subname ~ '^asterism_(import|move)_[0-9a-f]+$'
