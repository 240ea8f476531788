// Accounts in MariaDB, with a managed Sequelize transaction for each transfer.
//
// usage: sequelize_bank.js migrate|serve ADDRESS_OF_MARIADB
/* global process, require */
"use strict";
const { DataTypes, Sequelize } = require("sequelize");
const serve = require("./serve_functions.js");

const [action, host] = process.argv.slice(2);
const sequelize = new Sequelize("wrack", "root", "", {
  host,
  dialect: "mysql",
  dialectOptions: { enableKeepAlive: true, keepAliveInitialDelay: 5000 },
  pool: { acquire: 2000 },
  logging: false,
});
const Account = sequelize.define(
  "account",
  {
    bank: { type: DataTypes.STRING, primaryKey: true },
    number: { type: DataTypes.INTEGER, primaryKey: true },
    balance: DataTypes.INTEGER,
  },
  { timestamps: false },
);

async function prepare(bank, accounts, balance) {
  const rows = Array.from({ length: accounts }, (_, number) => ({ bank, number, balance }));
  await Account.bulkCreate(rows, { ignoreDuplicates: true });
}

function transfer(bank, from, to, amount) {
  return sequelize.transaction(async (transaction) => {
    const payer = await Account.findOne({ where: { bank, number: from }, lock: true, transaction });
    if (payer.balance < amount) return "declined";
    await payer.decrement({ balance: amount }, { transaction });
    await Account.increment({ balance: amount }, { where: { bank, number: to }, transaction });
    return "done";
  });
}

async function read(bank) {
  const accounts = await Account.findAll({ where: { bank }, order: ["number"] });
  return accounts.map((account) => account.balance);
}

if (action === "migrate") {
  sequelize.sync().then(() => sequelize.close());
} else {
  serve({ prepare, transfer, read });
}
