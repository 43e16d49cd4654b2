"""Maps the names that earlier releases exposed to their current names, for `importer.py`.

The tables are keyed by module path, relative to `emporium`: the current path, if there is one. A
name that is now in another module is written `module:name`, and is imported on first use.
"""

from __future__ import annotations

from typing import Final

# Names that several public modules imported from a private module.
_ITEM: Final = {"LATER_ITEM_ATTRIBUTES": "EXTENDED_ITEM_ATTRIBUTES"}
_SHOWN_ITEM: Final = {"LATER_SHOWN_ITEM_ATTRIBUTES": "EXTENDED_SHOWN_ITEM_ATTRIBUTES"}
_ORDER: Final = {"LATER_ORDER_ATTRIBUTES": "EXTENDED_ORDER_ATTRIBUTES"}
_CART: Final = {"LATER_CART_ATTRIBUTES": "EXTENDED_CART_ATTRIBUTES"}
_WITH_LATER: Final = {"with_later": "with_extended"}

# Renamed functions, classes and constants: module -> {old name: current name}.
NAMES: Final[dict[str, dict[str, str]]] = {
    "_tools.admin.recovery.force_new": {"Plan": "ForceNewPlan"},
    "_tools.admin.backup.pods": {"beginnings": "starting_states"},
    "_tools.admin.inspect.replay": {"Log": "ReplicaLog", "State": "ReplayedState"},
    "_tools.admin.smoke": {
        "missing": "find_problems",
        "missing_in": "problems_in",
        "wait_until_whole": "wait_until_healthy",
    },
    "_roles.cache.service": {"CacheDesk": "CacheService"},
    "_roles.catalog.items.inventory": {"Book": "Item", "Books": "Inventory"},
    "_roles.catalog.idempotency.outcomes": {"Settled": "Outcomes"},
    "_roles.catalog.service": {"CatalogDesk": "CatalogService"},
    "_roles.catalog.state_machine": {"mark_of": "fingerprint_of"},
    "_cli.commands.lab.bench": {
        "main": "compat.commands:bench_main",
        "build_parser": "compat.commands:bench_parser",
    },
    "client.http_session": {"AbortableSession": "compat.abortable_session:AbortableSession"},
    "_cli.selection.store_client": {"token_hint": "compat.commands:_token_hint"},
    "_cli.shared.console": {"Screen": "Console", "plural": "_core.ops.terminal:plural"},
    "_cli.commands.lab.demo": {"HAND_BACK_S": "FAILBACK_S", "COUNTS": "DEFAULT_COUNTS"},
    "_cli.commands.lab.evaluate": {
        "main": "compat.commands:evaluate_main",
        "build_parser": "compat.commands:evaluate_parser",
    },
    "_cli.shared.options": {"whole": "_core.ops.config.arguments:whole_number"},
    "_cli.status.table": {
        "Report": "ProcessReport",
        "reports": "read_reports",
        "as_json": "compat.commands:status_json",
    },
    "_cli.up.arguments": {
        "EDITIONS": "compat.commands:_EDITIONS",
        "HOST": "_tools.local.layout:HOST",
        "Wanted": "RequestedStore",
        "wanted_by": "requested_store",
        "old_store": "_tools.local.folder:read_store",
        "claim": "record_store",
    },
    "_cli.up.supervisor": {"LOOK_S": "CHECK_S", "REIGN_EVERY": "PRIMARY_CHECKS"},
    "_cli.main": {"MEASURES": "compat.commands:_MEASURES"},
    "client.scenarios": {
        "Options": "_lab.scenarios.context:Options",
        "catalogue": "_lab.scenarios.runner:catalogue",
        "choose": "_lab.scenarios.runner:choose",
        "run": "_lab.scenarios.runner:run",
    },
    "cli.proof": {"COUNTS": "_tools.local.layout:DEFAULT_COUNTS"},
    "local.commands_proof": {"COUNTS": "_tools.local.layout:DEFAULT_COUNTS"},
    "cli.shop": {"DEADLINE_S": "_cli.selection.store_client:DEADLINE_S"},
    "compat.settings_table": {
        "ROLES": "_core.ops.config.setting_records:ROLES",
        "TABLE": "_core.ops.config.setting_records:TABLE",
        "NAMES": "_core.ops.config.setting_records:NAMES",
    },
    "compat.verify": {"Members": "_tools.admin.inspect.verify:StoreMembers"},
    "_core.contracts.messages.failures": {"NotReigning": "NotLeader"},
    "_core.contracts.health.leaders": {"newest_reign": "newest_leader", "Reign": "LeaderWatch"},
    "_core.contracts.rules.attributes": {"CAPACITY_LEVEL": "EARLIER_SALES_LEVEL"},
    "_core.contracts.rules.extended": {"later_of": "order_attributes"},
    "_roles.editions": {
        "EDITIONS": "compat.editions:EDITIONS",
        "edition": "compat.editions:edition",
        "first_items": "compat.editions:first_items",
        "FileError": "_roles.editions.files:FileError",
        "Item": "_roles.editions.files:Item",
        "Process": "_roles.editions.files:Process",
        "items_as_data": "_roles.editions.files:items_as_data",
        "items_as_lines": "_roles.editions.files:items_as_lines",
        "parse_config": "_roles.editions.files:parse_config",
        "parse_items": "_roles.editions.files:parse_items",
        "read_config": "_roles.editions.files:read_config",
        "read_items": "_roles.editions.files:read_items",
    },
    "_roles.editions.bookstore": {
        "NAME": "compat.editions:NAME",
        "items": "compat.editions:items",
        "processes": "compat.editions:processes",
        "load_items": "compat.editions:load_items",
    },
    "_roles.editions.bookstore.routes_common": {"full": "book", "short": "titles"},
    "_roles.editions.files": {
        "Item": "contracts.activity:InitialItem",
        "Process": "contracts.edition:ConfiguredProcess",
        "items_as_data": "_roles.catalog.state_machine:data_set",
    },
    "_roles.frontend.api.bodies.fields": {
        "SIDES": "_core.contracts.messages.catalog_requests:SIDES",
        **_CART,
    },
    "_roles.frontend.api.routes.response_cache": {
        "HIT": "_roles.frontend.api.bodies.response_headers:HIT",
        "Hits": "ResponseCache",
    },
    "_roles.frontend.api.bodies.read_responses": {
        "MISS": "_roles.frontend.api.bodies.response_headers:MISS",
        "PASSED": "_roles.frontend.api.bodies.response_headers:PASSED",
        "NO_STORE": "_roles.frontend.api.bodies.response_headers:NO_STORE",
    },
    "_roles.frontend.api.routes.cluster": {
        "PERIOD_MS": "_roles.frontend.api.routes.cluster_events:PERIOD_MS"
    },
    "_roles.frontend.routing.cluster_client": {"Board": "ClusterClient"},
    "_roles.frontend.routing.copies": {"Page": "CachedAnswer", "Found": "FoundCopy"},
    "_roles.frontend.routing.purchasing": {"Outcome": "PurchaseOutcome", "Writing": "Writer"},
    "_roles.frontend.routing.reading": {"Read": "ReadResult", "Reading": "Reader"},
    "_roles.frontend.routing.view": {"ReignSeen": "ObservedLeader", "Change": "ClusterChange"},
    "_core.http.serve": {
        "REQUEST_LINE_BYTES": "_core.http.server.request_limits:REQUEST_LINE_BYTES",
        "HEADER_FIELDS": "_core.http.server.request_limits:HEADER_FIELDS",
        "HEADER_BYTES": "_core.http.server.request_limits:HEADER_BYTES",
    },
    "_core.http.web.web": {
        "limits_of": "start_limits",
        "PROBLEM_TYPE": "_core.http.web.documents:PROBLEM_TYPE",
        "SCOPE": "_core.http.web.documents:SCOPE",
        "ROUTE": "_core.http.web.request_spans:ROUTE",
        "Quick": "_core.http.web.application:ReadyAnswer",
        "Shortcut": "_core.http.web.application:ReadyAnswers",
        "make_app": "_core.http.web.application:make_app",
        "Traced": "_core.http.web.application:Traced",
        "new_request_id": "_core.ops.random_ids:new_request_id",
        "encode": "_core.http.web.documents:encode",
        "problem": "_core.http.web.application:problem",
    },
    "compat.threaded_worker": {"LINGER_MS": "DRAIN_MS"},
    "_lab.bench.baselines.rivals": {"POLL_S": "_tools.local.readiness:POLL_S"},
    "_lab.bench.course.cost_by_tier": {
        "Tell": "_lab.bench.load.throughput:Progress",
        "Life": "CopyLifetime",
    },
    "_lab.bench.faults.failover": {
        "Tell": "Progress",
        "LOOK_S": "compat.failover:CHECK_S",
        "WHOLE_S": "HEALTHY_S",
        "Drill": "Fault",
        "DRILLS": "FAULTS",
        "Blow": "Injection",
        "Outcome": "FailoverResult",
    },
    "_lab.bench.measuring": {
        "percentile": "_lab.workload.latencies:percentile",
        "within": "compat.reports:within",
    },
    "_lab.bench.systems_under_test": {
        "ANSWER_S": "TASK_S",
        "Side": "SystemUnderTest",
        "Watch": "BackgroundBuyers",
        "POLL_S": "_tools.local.readiness:POLL_S",
        "shielded": "_tools.local.interrupts:shielded",
    },
    "_lab.bench.load.throughput": {"Tell": "Progress"},
    "_lab.checkers.linearizability": {
        "SHOWN_LINES": "_lab.checkers.item_histories:SHOWN_LINES",
        "describe": "_lab.checkers.item_histories:describe",
    },
    "_lab.cluster.fault_injection": {"Request": "FaultRequest", "Mailbox": "CommandQueue"},
    "_lab.cluster.kubernetes": {"NOT_OPERATIONS": "NOT_ACTIVITY"},
    "_lab.cluster.port": {
        "DrillError": "FaultInjectionError",
        "Replica": "MemberStatus",
        "read_notes": "_core.ops.telemetry.scrape:read_event_counts",
    },
    "_lab.report.evaluation": {"SEEN": "TIER_NAMES", "LIFE_PLOT": "COPIES_PLOT"},
    "_lab.report.evaluation_plots": {"STYLE": "_lab.report.plots:STYLE"},
    "_lab.scenarios.cluster_scenarios": {"CUT_BAR": "CUT_THRESHOLD"},
    "_lab.scenarios.context": {"Stage": "ScenarioContext"},
    "_lab.scenarios.fault_scenarios": {"REFUSED_NOTE": "STALE_EVENT", "HELD_BACK_MS": "DELAY_MS"},
    "_lab.scenarios.post_run_checks": {"Books": "StoreAudit"},
    "_lab.scenarios.purchase_scenarios": {"NOT_SAID": "UNKNOWN_STOCK"},
    "_lab.scenarios.timed_faults": {
        "PROMPT_S": "LATENCY_S",
        "Bar": "Threshold",
        "Promptness": "Latency",
        "promptness": "latency",
        "blow": "inject_timed",
    },
    "_lab.workload.generator": {
        "Request": "_lab.workload.connection:LoadRequest",
        "Connection": "_lab.workload.connection:LoadConnection",
        "Source": "RequestSequence",
        "WATCH_TIMEOUT_S": "BUY_TIMEOUT_S",
        "Watch": "ContinuousBuyers",
    },
    "_lab.workload.store": {
        "Unknown": "client.outcomes:Unknown",
        "CONNECT_TIMEOUT_S": "client.frontends:CONNECT_TIMEOUT_S",
        "ANSWER_TIMEOUT_S": "client.frontends:ANSWER_TIMEOUT_S",
        "PAUSE_S": "client.frontends:PAUSE_S",
        "MAX_RETRY_AFTER_S": "client.frontends:MAX_RETRY_AFTER_S",
        "NoAnswerError": "client.http_client:NoAnswerError",
        "Bought": "client.http_client:Recorded",
        "Result": "client.http_client:PurchaseOutcome",
        "Seen": "client.http_client:ReadItem",
        "Answer": "client.http_client:HttpAnswer",
        "new_request_id": "_core.ops.random_ids:new_request_id",
        "MALFORMED": "client.http_client:MALFORMED",
        "REASONS": "client.http_client:REASONS",
    },
    "_core.leases.client": {"Keeper": "CacheClient"},
    "_core.leases.holder": {"FLOORS_PER_COPY": "MINIMUM_INDEXES_PER_COPY", "Holder": "LeaseHolder"},
    "_tools.local.folder": {"DataFolder": "StoreFolder"},
    "_tools.local.layout": {
        "FIRST": "FIRST_OFFSET",
        "TWO": "PAIR",
        "Place": "Endpoint",
        "default_places": "default_endpoints",
        "offsets": "port_offsets",
        "beside": "next_endpoint",
        "config_places": "config_endpoints",
    },
    "_tools.local.ports": {"Blocks": "PortBlocks"},
    "_tools.local.processes": {"members": "group_members", "SETTLE_S": "POLL_S"},
    "_tools.local.readiness": {
        "get": "get_json",
        "missing": "first_not_ready",
        "death": "describe_exit",
        "ASK_TIMEOUT_S": "READ_TIMEOUT_S",
    },
    "_core.net.connection_manager": {
        "Hub": "ConnectionManager",
        "DIALLED_BY": "CONNECTS_TO",
        "build_hub": "build_connections",
    },
    "_core.net.frames": {"Seal": "MessageAuthenticator"},
    "_core.net.memory_transport": {"MemoryToken": "MemoryCorrelationId"},
    "_core.net.streams": {
        "FIRST_DELAY_S": "_core.net.connector:FIRST_DELAY_S",
        "HANDSHAKE_TIMES": "_core.net.connector:HANDSHAKE_TIMES",
        "Line": "FrameSocket",
        "probe": "_core.net.connector:probe",
    },
    "_core.node.driver": {
        "NOTES_A_WINDOW": "LOGGED_A_WINDOW",
        "NOTE_WINDOW_MS": "LOG_WINDOW_MS",
        "SteppedNode": "DrivenNode",
    },
    "_core.node.node": {"Port": "Context", "Desk": "Service"},
    "_core.ops.config.settings": {
        "SECRET_LENGTH": "_core.ops.config.setting_kinds:SECRET_LENGTH",
        "HolderSettings": "_core.ops.config.setting_records:LeaseHolderSettings",
        "default_port": "_core.ops.config.setting_kinds:default_port",
    },
    "_core.ops.files": {"write_whole": "replace_file"},
    "_core.ops.telemetry.activity_log": {"OperationLog": "ActivityLog"},
    "_core.ops.telemetry.logs": {"request": "traced", "current_request": "trace_id"},
    "_core.ops.telemetry.meanings": {"VERSION": "_core.ops.version:VERSION"},
    "_core.ops.telemetry.metrics": {
        "REQUEST_TIMEOUT_S": "_core.http.process.health:REQUEST_TIMEOUT_S",
        "Health": "_core.http.process.health:Health",
        "Page": "_core.http.process.health:Page",
        "page": "_core.http.process.health:page",
        "HealthServer": "_core.http.process.health:HealthServer",
    },
    "_roles.order.forwarding": {"PARK_MS": "BUFFER_MS"},
    "_roles.order.service": {
        "OrderDesk": "OrderService",
        "REPEAT_MS": "_roles.order.submissions:RESUBMIT_MS",
        "RETRY_MS": "_roles.order.ledger_follower:RETRY_MS",
    },
    "_core.replication.effects": {
        "Promised": "VotedFor",
        "FromHolder": "FromLeaseHolder",
        "Leave": "ShutDown",
        "Note": "Event",
    },
    "_core.storage.high_water_mark": {"Mark": "HighWaterMark"},
    "_core.storage.journal_rows": {"State": "JournalState"},
    "_cli.commands.shop.checkout": _CART,
    "_cli.commands.shop.events": _SHOWN_ITEM,
    "_cli.commands.shop.import_items": _ITEM,
    "_core.ledger.order_book": _WITH_LATER,
    "_lab.checkers.shop_model": _WITH_LATER,
    "_roles.catalog.orders.ordering": _WITH_LATER,
    "_roles.editions.item_files.formats.sheet": _ITEM,
    "_roles.frontend.api.bodies.responses": _ORDER | _SHOWN_ITEM,
    "_roles.frontend.api.bodies.write_requests": _CART,
    "_roles.frontend.events.pages": _ORDER | _SHOWN_ITEM,
    "_tools.admin.importing.import_plan": _ITEM,
    "_tools.admin.inspect.order_history": _ORDER | _WITH_LATER,
    "client.catalog": _SHOWN_ITEM,
    "client.orders": _ORDER,
}

# Methods and attributes, by class. A member that has become a function of the instance is written
# `module:function` if it was a property, and `module:function()` if it was a method.
MEMBERS: Final[dict[str, dict[str, dict[str, str]]]] = {
    "_tools.admin.inspect.digests": {"Digest": {"books": "inventory"}},
    "_tools.admin.inspect.replay": {
        "ReplicaLog": {"extent": "last_position"},
        "ReplayedState": {"books": "inventory", "length": "sales.length", "ledger": "sales.chain"},
    },
    "_roles.catalog.idempotency.overflow": {"Overflow": {"table_with_room": "table_with_space"}},
    "_roles.catalog.state_machine": {"CatalogState": {"settled": "outcomes", "books": "inventory"}},
    "_cli.status.table": {
        "ProcessReport": {"reigning": "leading", "name": "compat.commands:process_name"}
    },
    "_cli.up.supervisor": {
        "Supervisor": {
            "look_at_processes": "_check_processes",
            "look_at_reigns": "_check_primaries",
            "screen": "console",
        }
    },
    "_cli.up.arguments": {"RequestedStore": {"old": "existing"}},
    "contracts.activity": {"InitialItem": {"line": "_roles.editions.files:init_line()"}},
    "_core.contracts.messages.failures": {"NotLeader": {"primary": "leader"}},
    "_core.contracts.health.leaders": {"LeaderWatch": {"heard": "observe", "primary": "leader"}},
    "_roles.frontend.routing.cluster_client": {
        "ClusterClient": {"reign": "leader", "reigns": "leaders"}
    },
    "_roles.frontend.routing.copies": {"FoundCopy": {"page": "answer"}},
    "_roles.frontend.routing.reading": {"ReadResult": {"page": "answer"}},
    "_roles.frontend.routing.view": {
        "ClusterView": {"heard": "observe", "reign": "leader", "reigns": "leaders"}
    },
    "compat.threaded_worker": {"EmporiumWorker": {"linger_ms": "drain_ms"}},
    "_lab.bench.course.cost_by_tier": {"Evaluation": {"lives": "lifetimes", "life": "lifetime"}},
    "_lab.bench.faults.failover": {
        "FailoverResult": {"drill": "fault", "blows": "injections"},
        "Fault": {"blow": "number"},
    },
    "_lab.bench.systems_under_test": {"SystemUnderTest": {"what": "requests_of"}},
    "_lab.bench.load.throughput": {"Figure": {"side": "system"}},
    "_lab.cluster.fault_injection": {"FaultRequest": {"about": "parameters"}},
    "_lab.cluster.port": {
        "MemberStatus": {"reigning": "leading", "released": "visible_index"},
        "Cluster": {"drills": "injectable", "drill": "inject", "notes": "event_counts"},
        "HttpCluster": {"drill": "inject", "notes": "event_counts", "drills": "injectable"},
    },
    "_lab.report.results": {"Report": {"to_json": "compat.reports:report_json()"}},
    "_lab.scenarios.context": {
        "ScenarioContext": {
            "go_on_buying": "wait_for_purchases",
            "reign": "leader",
            "wait_reign": "wait_leader",
            "wait_handed_back": "wait_for_failback",
            "say": "progress",
        }
    },
    "_tools.local.launcher": {
        "Launcher": {
            "occupants": "alive_names",
            "begin": "prepare",
            "obituary": "exit_reason",
            "tail": "log_tail",
        }
    },
    "_tools.local.layout": {"Plan": {"places": "endpoints", "place": "endpoint"}},
    "_core.net.connection_manager": {"ConnectionManager": {"nudge": "reconnect_now"}},
    "_core.net.memory_transport": {"MemoryTransport": {"tell": "notify"}},
    "_core.net.transport": {"Transport": {"tell": "notify"}, "StreamTransport": {"tell": "notify"}},
    "_core.node.node": {
        "Context": {"primary": "leader", "released": "visible_index", "note": "report"},
        "Node": {"reigning": "leading", "note": "report"},
    },
    "_core.node.shares": {"Shares": {"in_turn": "run_large_write"}},
    "_core.ops.lifecycle": {"Lifecycle": {"leaving": "shutting_down"}},
    "_roles.order.catalog_watch": {"CatalogWatch": {"hear": "observe"}},
    "_roles.order.sequencer": {"SaleSequencer": {"offer": "add"}},
    "_roles.order.state_machine": {"OrderState": {"books_text": "pieces_text"}},
    "_core.replication.log.log": {"Log": {"extent": "last_position"}},
    "_core.storage.backup": {
        "JournalReport": {"mark_counter": "high_water_mark", "promised_epoch": "voted_epoch"}
    },
    "_core.storage.high_water_mark": {"Slot": {"promised_epoch": "voted_epoch"}},
    "_core.storage.journal_rows": {
        "JournalState": {"promised_epoch": "voted_epoch", "genesis": "bootstrap"},
        "Contents": {"genesis": "bootstrap"},
    },
}

# Keyword arguments of every public function, method and constructor in the module. They are
# translated by a wrapper, which costs an extra call. Modules that serve requests are therefore
# listed by their old path, so that only programs that import the old path get the wrapper.
KEYWORDS: Final[dict[str, dict[str, str]]] = {
    "_tools.admin.inspect.digests": {"books": "inventory", "told": "answer"},
    "_tools.admin.recovery.force_new": {"old": "store"},
    "_tools.admin.backup.pods": {"text": "state"},
    "_tools.admin.inspect.replay": {"ledger": "chain"},
    "_tools.admin.inspect.verify": {"old": "store"},
    "catalog.books": {"book": "item"},
    "catalog.desk": {"port": "context"},
    "catalog.ledger": {"released": "visible_index"},
    "catalog.settled": {"mark": "fingerprint"},
    "_cli.commands.lab.bench": {"screen": "console", "outcomes": "results"},
    "_cli.shared.console": {"screen": "console"},
    "_cli.commands.maintenance.backup": {"screen": "console"},
    "_cli.commands.maintenance.restore": {"screen": "console"},
    "_cli.commands.maintenance.verify": {"screen": "console"},
    "_cli.commands.lab.demo": {"screen": "console"},
    "_cli.commands.lab.evaluate": {"screen": "console"},
    "_cli.commands.maintenance.group": {"screen": "console"},
    "_cli.commands.maintenance.pods": {"screen": "console"},
    "_cli.commands.lab.scenarios": {"screen": "console"},
    "_cli.commands.lab.kill_loop": {"screen": "console"},
    "_cli.shared.temporary_store": {"screen": "console"},
    "_cli.commands.store.replicas": {"screen": "console"},
    "_cli.commands.store.logs": {"screen": "console"},
    "_cli.status.table": {"reigning": "leading", "screen": "console", "found": "reports"},
    "_cli.commands.store.up": {"screen": "console"},
    "_cli.commands.store.status": {"screen": "console"},
    "_cli.commands.store.down": {"screen": "console"},
    "_cli.up.supervisor": {"screen": "console"},
    "_cli.up.arguments": {"old": "existing", "wanted": "requested"},
    "_lab.bench.course.cost_by_tier": {"lives": "lifetimes", "tell": "progress"},
    "_lab.bench.faults.failover": {
        "drill": "fault",
        "blows": "injections",
        "drills": "faults",
        "tell": "progress",
        "blow": "number",
    },
    "_lab.bench.systems_under_test": {"what": "requests_of", "order": "task", "side": "system"},
    "_lab.bench.load.throughput": {"side": "system", "these": "systems", "tell": "progress"},
    "_lab.cluster.fault_injection": {"about": "parameters", "told": "content"},
    "_lab.cluster.kubernetes": {"mailbox": "queue", "able": "agent_verbs"},
    "_lab.cluster.port": {"reigning": "leading", "released": "visible_index", "told": "status"},
    "_lab.scenarios.cluster_scenarios": {"stage": "context"},
    "_lab.scenarios.context": {"say": "progress"},
    "_lab.scenarios.crash_scenarios": {"stage": "context"},
    "_lab.scenarios.fault_scenarios": {"stage": "context"},
    "_lab.scenarios.golden": {"stage": "context"},
    "_lab.scenarios.job": {"able": "agent_verbs"},
    "_lab.scenarios.kill_scenarios": {"stage": "context"},
    "_lab.scenarios.log_marks": {"stage": "context"},
    "_lab.scenarios.pod_deletion_scenarios": {"stage": "context"},
    "_lab.scenarios.post_run_checks": {"stage": "context", "books": "audit"},
    "_lab.scenarios.purchase_scenarios": {"stage": "context"},
    "_lab.scenarios.runner": {
        "stage": "context",
        "books": "audit",
        "someone_may_be_dead": "allow_dead_replica",
    },
    "_lab.scenarios.timed_faults": {
        "stage": "context",
        "strike": "inject",
        "mend": "recover",
        "bar": "threshold",
    },
    "_lab.workload.generator": {"what": "requests_of", "order": "task"},
    "_tools.local.launcher": {"places": "endpoints", "place": "endpoint"},
    "_tools.local.layout": {"places": "endpoints"},
    "_tools.local.readiness": {"place": "endpoint", "waiting": "report"},
    "order.desk": {"port": "context"},
    "replication.node": {"port": "context", "token": "correlation_id", "desk": "service"},
    "runtime.frames": {"seal": "authenticator", "dialer": "connector"},
    "runtime.logs": {"request_id": "trace_id"},
    "runtime.reigns": {"beats": "heartbeats"},
}

# Modules whose `build` function must still accept the settings as its only argument, as it did in
# release 0.1.0.
BUILDERS: Final = frozenset(
    {"_roles.cache.wsgi", "_roles.catalog.wsgi", "_roles.frontend.wsgi", "_roles.order.wsgi"}
)
