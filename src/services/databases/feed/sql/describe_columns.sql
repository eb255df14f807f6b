-- Further members for describe_table.sql. They take most of that query's time.

  'tables', ARRAY(SELECT (pg_identify_object('pg_class'::regclass, id, 0)).identity FROM holders),
  'columns', ARRAY(SELECT json_build_object(
    'name', attname, 'quoted', quote_ident(attname), 'type', concat(repeat('_', arrays), type), 'modifier', modifier,
    'base', format_type(base, -1), 'is_domain', base <> atttypid, 'is_enum', typtype = 'e', 'locale', locale,
    'is_inexact', NOT collisdeterministic, 'is_text_only', (SELECT typreceive = 0 FROM pg_type WHERE oid = base),
    'operators', (SELECT json_object_agg(amopstrategy, format('OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname))
                  FROM pg_opclass JOIN pg_am m ON m.oid = opcmethod JOIN pg_amop ON amopfamily = opcfamily
                  JOIN pg_operator o ON o.oid = amopopr
                  WHERE opcintype = base AND opcdefault AND amname = 'btree' AND amoplefttype = base
                    AND amoprighttype = base AND oprnamespace <> 'pg_catalog'::regnamespace
                    AND has_schema_privilege(oprnamespace, 'USAGE'))) FROM columns ORDER BY attnum),
  'key', ARRAY(SELECT attname FROM columns WHERE key_place > 0 ORDER BY key_place),
