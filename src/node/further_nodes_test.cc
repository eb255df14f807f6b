#include "front/config/further_nodes.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace asterism {
namespace further_nodes_test {

NodeConfig machine(uint32_t cores) {
  NodeConfig first;
  first.id = NodeId{7};
  first.name = "db1";
  first.data_folder = "/data/db1";
  first.cores = cores;
  first.seeds = members_of_new_machine(first, cores);
  return first;
}

TEST(FurtherNodes, HavePortsOfTheirOwnInTheDocumentedRange) {
  const NodeConfig first = machine(cores_max);
  ASSERT_TRUE(check_node_config(first));
  std::set<uint16_t> ports;
  for (uint32_t core = 2; core <= cores_max; ++core) {
    const NodeConfig node = further_node(first, core, NodeId{6 + core});
    ASSERT_TRUE(check_node_config(node));
    EXPECT_EQ(node.seeds, first.seeds);
    ports.insert({node.rpc_port, node.http_port});
    for (const auto& [service, port] : all_ports())
      if (const uint16_t number = node.faces.at(port.name).port; number != 0 && !port.may_be_taken)
        ports.insert(number);
  }
  EXPECT_EQ(ports.size(), (cores_max - 1) * 7);
  EXPECT_EQ(*ports.begin(), 18500);
  EXPECT_LE(*ports.rbegin(), 18809);
}

TEST(FurtherNodes, RunTheServicesOfTheFirstAlsoWithoutTheirPorts) {
  for (const ServiceDescriptor& off : all_services()) {
    if (off.required) continue;
    NodeConfig first = machine(2);
    first.turn_off(off);
    const NodeConfig node = further_node(first, 2, NodeId{8});
    for (const ServiceDescriptor& service : all_services()) EXPECT_EQ(node.is_off(service), &service == &off);
    for (const ServicePort& port : off.ports) EXPECT_EQ(node.faces.at(port.name).port, 0);
  }
}

TEST(FurtherNodes, UseTheFirstNodesCertificateAndAdvertisedHost) {
  NodeConfig first = machine(2);
  first.tls = {.certificate = "node.pem", .key = "/etc/node.key", .ca = "", .client = "off", .nodes = "ca.pem"};
  first.faces.at("kafka").advertised = {"db1.example.org", 19092};
  const NodeConfig node = further_node(first, 2, NodeId{8});
  EXPECT_EQ(node.data_folder, "/data/db1/core2");
  EXPECT_EQ(node.tls, (TlsConfig{"../node.pem", "/etc/node.key", "", "off", "../ca.pem"}));
  EXPECT_EQ(node.advertised("kafka"), Address{"db1.example.org"});
}

TEST(FurtherNodes, OneThatTheSeedsLackJoins) {
  const NodeConfig first = machine(2);
  EXPECT_FALSE(further_node(first, 2, NodeId{8}).joined);
  const NodeConfig added = further_node(first, 3, NodeId{20});
  EXPECT_TRUE(added.joined);
  EXPECT_TRUE(check_node_config(added));
}

TEST(FurtherNodes, AreStoredOnlyWhereThereAreAny) {
  NodeConfig first = machine(3);
  first.data_folder.clear();
  EXPECT_EQ(parse_node_config(format_node_config(first)).value_or(NodeConfig()), first);
  const std::string of_one = format_node_config(machine(1));
  EXPECT_FALSE(of_one.contains("cores") || of_one.contains("machine"));
}

TEST(FurtherNodes, SettingsThatLeaveThemNoRoomAreRefused) {
  const auto refusal = [](auto change) {
    NodeConfig first = machine(2);
    change(first);
    first.seeds = {first.as_member()};
    const Status checked = check_node_config(first);
    return checked ? "" : checked.error().message;
  };
  EXPECT_TRUE(refusal([](NodeConfig& first) { first.http_port = 18509; }).contains("choose another http_port"));
  EXPECT_TRUE(refusal([](NodeConfig& first) { first.rpc_port = 54030; }).contains("choose a lower rpc_port"));
  EXPECT_TRUE(refusal([](NodeConfig& first) { first.name = std::string(60, 'a'); }).contains("too long"));
  EXPECT_TRUE(refusal([](NodeConfig& first) { first.advertise = "localhost"; }).contains("one core"));
  EXPECT_TRUE(refusal([](NodeConfig& first) { first.cores = cores_max + 1; }).contains("from 1 to 32"));
}

}  // namespace further_nodes_test
}  // namespace asterism
