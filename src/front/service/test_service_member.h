// A member on a simulated machine with the context that a service needs, for tests.
#pragma once

#include "engine/cluster/test_member.h"
#include "front/service/neighbours.h"
#include "front/service/service.h"

namespace asterism {

class TestServiceMember : public TestMember {
 public:
  explicit TestServiceMember(sim::Machine& on, TestMachines founders = {}, MemberSetup chosen = {})
      : TestMember(on, founders, std::move(chosen)), on_(on) {
    metadata.state().add_section(AccessState::section_name, access_);
  }
  ServiceContext& context() { return context_; }

 private:
  sim::Machine& on_;
  Neighbours neighbours_;
  Traffic traffic_;
  AccessState access_;
  HttpGuard http_guard_;
  ServiceContext context_{.member = *this,
                          .clients = ports.network,
                          .plain_clients = ports.network,
                          .access = access_,
                          .http_guard = http_guard_,
                          .outside = &ports.network,
                          .datagrams = on_.datagrams(),
                          .compute = on_.compute(),
                          .neighbours = neighbours_,
                          .traffic = traffic_,
                          .log = options.log};
};

}  // namespace asterism
