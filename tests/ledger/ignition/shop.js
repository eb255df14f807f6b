const { buildModule } = require("@nomicfoundation/hardhat-ignition/modules");

module.exports = buildModule("ShopModule", (m) => {
  const shop = m.contract("Shop");
  const sale = m.call(shop, "sell", [5]);
  m.call(shop, "sell", [m.readEventArgument(sale, "Sold", "amount")], { id: "again" });
  return { shop };
});
