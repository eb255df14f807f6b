// The catalog queries of psql, SQLAlchemy, psycopg and asyncpg that need more SQL or more relations than there are.
// Pure.
#pragma once

#include <optional>
#include <string>

namespace asterism::streams::session {

struct CatalogQuery {
  std::string text;         // it has the parameters of the original, or some of them
  bool takes_oids = false;  // its one parameter must be described as oid[]
};

/// A query over the system relations that answers such a query; none for any other text.
std::optional<CatalogQuery> translate_catalog_query(std::string_view text);

}  // namespace asterism::streams::session
