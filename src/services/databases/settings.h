// The service's settings in node.toml.
#pragma once

#include "front/service/service_settings.h"

namespace asterism::databases {

inline constexpr ServiceSetting programs_folder{
    .name = "postgresql_programs",
    .standard = "/usr/lib/postgresql/15/bin",
    .option = "--postgresql-programs",
    .help =
        "The folder of PostgreSQL's programs (Debian's, of version 15); those of other versions follow behind colons"};

inline constexpr ServiceSetting common_superuser{
    .name = "postgresql_superuser",
    .type = ServiceSetting::Type::flag,
    .standard = "false",
    .option = "--postgresql-superuser",
    .help = "Without logins, every client of PostgreSQL is a superuser, and so can run programs on the nodes"};

inline std::string server_path(const ServiceSettings& settings) {
  const std::string_view folders = settings.text(programs_folder);
  return std::string(folders.substr(0, folders.find(':'))) + "/postgres";
}

inline std::string missing_server(const ServiceSettings& settings) {
  return server_path(settings) + " is missing: install postgresql-15 as docs/services/databases/README.md says";
}

}  // namespace asterism::databases
