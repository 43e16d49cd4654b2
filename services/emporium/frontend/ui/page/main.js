// Starts the parts of the page. Each is a module; what they share is in model.js.

import { startAudit } from "./audit.js";
import { startBreaking } from "./break.js";
import { startCharts } from "./charts.js";
import { follow, watch } from "./connection.js";
import { startMap } from "./map.js";
import { startMine } from "./mine.js";
import { startOrders } from "./orders.js";
import { startPanel } from "./panel.js";
import { resume } from "./purchases.js";
import { startScenarios } from "./scenarios.js";
import { startShop } from "./shop.js";
import { startStrip } from "./strip.js";
import { startTimeline } from "./timeline.js";

startStrip();
startMap();
startBreaking();
startTimeline();
startCharts();
startShop();
startMine();
startOrders();
startAudit();
startScenarios();
startPanel();
resume();
setInterval(watch, 200);
follow();
