#include "node/test_services.h"

#include <gtest/gtest.h>

#include <fstream>
#include <set>

#include "services/tables/service/snapshot_manifest.h"

namespace asterism::services_test {

using Rows = std::vector<std::string>;

/// The rows of the table below a heading of a page, without backquotes and without the last column.
Rows documented(std::string_view heading, const char* path) {
  std::ifstream page(path);
  std::string line;
  while (std::getline(page, line) && line != heading) continue;
  while (std::getline(page, line) && !line.starts_with("|---")) continue;
  Rows rows;
  while (std::getline(page, line) && line.starts_with('|')) {
    std::erase(line, '`');
    rows.push_back(line.substr(2, line.rfind(" | ") - 2));
  }
  return rows;
}

TEST(Services, TheDocsListTheirSharesOfMemoryWhoseSumIsBounded) {
  Rows rows;
  uint32_t sum = 0;
  for (const ServiceDescriptor& service : all_services()) {
    if (service.memory_share > 0) rows.push_back(fmt::format("{} | {}", service.name, service.memory_share));
    sum += service.memory_share;
  }
  EXPECT_EQ(documented("## Shares of the other services", "docs/internals/memory.md"), rows);
  // The 32 of SQL's queries come on top of what tables leave, so the budget is not kept if all are used.
  EXPECT_LE(sum, 100U + 32U);
}

TEST(Services, NoTwoDeclareTheSame) {
  std::set<std::string> seen;
  const auto once = [&](const char* kind, const auto& name) {
    EXPECT_TRUE(seen.insert(fmt::format("{} {}", kind, name)).second) << kind << " " << name;
  };
  for (const ServiceDescriptor& service : all_services()) {
    once("service", service.name);
    once("folder", service.data_folder);
    for (const std::string_view resources : service.resources) once("resources", resources);
  }
  for (const auto& [service, port] : all_ports()) {
    once("port", port.name);
    if (port.standard != 0) once("port", port.standard);
  }
  for (const ServiceSetting* setting : all_settings()) once("setting", setting->name);
  for (const ServiceDescriptor& service : all_services())
    for (const Defect& defect : service.defects) once("defect", defect.name);
}

/// A program that lacks a service knows its folder by that name alone.
TEST(Services, KeepTheirDataInAFolderOfTheirName) {
  for (const ServiceDescriptor& service : all_services())
    EXPECT_TRUE(service.required || service.data_folder == service.name) << service.name;
}

TEST(Services, AreAllLeftOutOfASnapshotOfAnEarlierVersion) {
  EXPECT_EQ(left_out_in({}), (LeftOut{"applications", "chains", "databases", "files", "jobs", "keys", "pins", "queues",
                                      "topics", "torrents", "users", "views"}));
}

}  // namespace asterism::services_test
