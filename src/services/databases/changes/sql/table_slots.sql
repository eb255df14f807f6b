-- Returns a LIKE pattern for the slots by which a subscription copies tables. The slots' names have the identifier
-- without a sign.
-- The placeholder is the subscription's name.

SELECT format('pg\_%s\_sync\_%%\_%s', oid, (system_identifier + 18446744073709551616) % 18446744073709551616)
FROM pg_subscription, pg_control_system() WHERE subname = '{}'
