-- Returns the progress of a subscription, for SubscriptionState::parse().
-- The placeholder is the subscription's name.

SELECT to_json(ARRAY[subenabled::text,
  EXISTS (SELECT FROM pg_stat_subscription WHERE subid = s.oid AND relid IS NULL AND received_lsn IS NOT NULL)::text,
  (SELECT count(*) FROM pg_subscription_rel WHERE srsubid = s.oid)::text,
  (SELECT count(*) FROM pg_subscription_rel WHERE srsubid = s.oid AND srsubstate = 'r')::text,
  pg_database_size(subdbid)::text,
  concat((SELECT remote_lsn FROM pg_replication_origin_status WHERE external_id = 'pg_' || s.oid)),
  extract(epoch FROM pg_postmaster_start_time())::text])
FROM pg_subscription s WHERE subname = '{}'
