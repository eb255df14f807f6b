#include "keys/keys_service.h"

#include "keys/defects.h"
#include "keys/redis/server.h"
#include "keys/redis/service.h"

namespace asterism::keys {

ServiceDescriptor describe_keys() {
  return {.name = "keys",
          .ports = {{.name = standalone_port, .standard = 6379, .clients = "Redis clients"},
                    {.name = cluster_port, .standard = 6380, .clients = "clients of Redis Cluster"}},
          .settings = {&staleness_max_setting},
          .resources = {database_resources, channel_resources},
          .data_folder = "keys",
          .memory_share = 8,
          .defects = defect::all,
          .make = make_redis};
}

}  // namespace asterism::keys
