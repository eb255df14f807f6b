// The service "tables". The node makes its parts (table_parts.h), since rows share the member's write-ahead log, and
// since users, the console and membership changes go through them.
#pragma once

#include "datastore/defects.h"
#include "datastore/emergency_load.h"
#include "gateway/service_descriptor.h"

namespace asterism::datastore {

inline constexpr const char* store_folder = "store";

inline ServiceDescriptor describe_tables() {
  return {.name = "tables",
          .required = true,
          .ports = {{.name = "cql", .standard = 9042, .clients = "CQL clients", .place_on_core = 2}},
          .data_folder = store_folder,
          .defects = defect::of_tables,
          .make_emergency_workload = simulation::make_emergency_keyspaces};
}

}  // namespace asterism::datastore
