#include "node/services.h"

#include "application/application_service.h"
#include "cluster/defects.h"
#include "computing/jobs_service.h"
#include "content/content_service.h"
#include "datastore/descriptor.h"
#include "filesystem/files_service.h"
#include "keys/keys_service.h"
#include "ledger/ledger_service.h"
#include "messaging/log_service.h"
#include "node/backups.h"
#include "queue/queue_service.h"
#include "stream/streams_service.h"
#include "swarm/swarm_service.h"

namespace asterism {

std::vector<ServiceDescriptor>& all_services() {
  static std::vector<ServiceDescriptor> services{
      datastore::describe_tables(),  // first those that others use: gateway/neighbours.h
      messaging::describe_log(),     //
      describe_files(),              //
      computing::describe_jobs(),    //
      ledger::describe_ledgers(),    //
      swarm::describe_swarms(),      //
      application::describe_applications(),
      queue::describe_queues(),
      keys::describe_keys(),
      stream::describe_streams(),
      content::describe_content(),
  };
  return services;
}

std::vector<DeclaredPort> all_ports() {
  std::vector<DeclaredPort> all;
  for (const ServiceDescriptor& service : all_services())
    for (const ServicePort& port : service.ports) all.push_back({service, port});
  return all;
}

std::vector<const ServiceSetting*> all_settings() {
  std::vector<const ServiceSetting*> all;
  for (const ServiceDescriptor& service : all_services()) std::ranges::copy(service.settings, std::back_inserter(all));
  return all;
}

std::vector<Defect> all_defects() {
  std::vector<Defect> all(std::begin(defect::of_engine), std::end(defect::of_engine));
  std::ranges::copy(defect::of_emergencies, std::back_inserter(all));
  std::ranges::copy(defect::of_datacenters, std::back_inserter(all));
  std::ranges::copy(defect::of_large_clusters, std::back_inserter(all));
  all.push_back(defect::trust_own_clock);
  all.push_back(defect::restore_without_rest);
  for (const ServiceDescriptor& service : all_services()) std::ranges::copy(service.defects, std::back_inserter(all));
  return all;
}

std::optional<Defect> find_defect(std::string_view name) {
  for (const Defect& defect : all_defects())
    if (defect.name == name) return defect;
  return std::nullopt;
}

}  // namespace asterism
