// A view counts the records of a topic, whose beginning a Kafka client deletes as soon as they are counted. No view of
// that view, however late it is created, may count fewer.
#pragma once

#include "front/simulation/workload.h"

namespace asterism::simulation {

std::unique_ptr<Workload> make_lost_history_load(ClientView& cluster, Verdict& verdict);

}  // namespace asterism::simulation
