"""The modules of release 0.6.0 that `roots.py` finds below the roots. This list never grows.

It keeps the rule from giving a newer module a path without an underscore, which would look public.
"""

from __future__ import annotations

from typing import Final

# Package, relative to `emporium` -> its modules and subpackages.
RELEASED: Final[dict[str, str]] = {
    "": (
        "_testing admin cache catalog cli editions frontend http lab leases ledger local"
        " migrations net node ops order replication storage"
    ),
    "_testing": "plugin proxy serve shop",
    "admin": (
        "_archive _audit_files _backup _ca_option _importing _inspect _items _kubectl_messages"
        " _local_store _public_ports _recovery _token_edits _token_stores backup_job group_size"
        " smoke upgrade voters"
    ),
    "admin._archive": (
        "archiver bases choice connections layout local_store markers presence program proofs"
        " restore restore_replica source target_check undone verify"
    ),
    "admin._backup": (
        "bucket_index in_pod object_store pods rotation scratch store_backup unfinished verify"
    ),
    "admin._importing": (
        "active_users converted_ids counts delivery edited_cells import_plan item_export"
        " item_import store_items write_order writes"
    ),
    "admin._inspect": (
        "digests findings histories missing_rows occupancy order_history orders_files placed"
        " quarantine replay rules salvage standalone store_checks superseded survey tables verify"
    ),
    "admin._items": "item_cancellation item_users order_search responses",
    "admin._local_store": "description environment last_run process_control",
    "admin._recovery": (
        "catalog_catch_up electability force_new force_new_plan force_new_report new_group"
        " preparation recovered_state survivors unmerged"
    ),
    "cache": "app service wsgi",
    "catalog": "_idempotency _items _orders _replica service state_machine wsgi",
    "catalog._idempotency": "fingerprints outcomes overflow pages refusals",
    "catalog._items": (
        "cache_keys capacity current_sales data_sets figures inventory item item_writes restocker"
        " search supply"
    ),
    "catalog._orders": "expirer holds order_batcher ordering queued_order sale_rule stock",
    "catalog._replica": (
        "archive_feed audit_queries clock_reset earlier_levels ledger_feed sales_stop snapshots"
    ),
    "cli": "_commands _selection _shared _status _up main",
    "cli._commands": "completion lab maintenance man shop store",
    "cli._commands.lab": (
        "bench check_lab client demo evaluate faults kill_loop load scenarios sweep"
    ),
    "cli._commands.maintenance": (
        "archive backup export group pods reset_clock restore resume_sales upgrade verify"
    ),
    "cli._commands.shop": (
        "availability cancel_item check_items checkout edit_item events export_items import_items"
        " items orders"
    ),
    "cli._commands.store": "down logs replicas services status tokens up",
    "cli._selection": (
        "advice connection credentials options release scope store_client stored_data tunnel"
    ),
    "cli._shared": (
        "amounts archive attribute_options audit cluster_requests confirmation console"
        " item_changes item_files option_groups options parser setting_options shop_output"
        " simulated_clients stopping temporary_store usage"
    ),
    "cli._status": "health remote table",
    "cli._up": "arguments lossy_output settings supervisor",
    "compat": "_abortable_session _asgi _client_transport _in_flight _release",
    "contracts": "_health _messages _preview _rules roles",
    "contracts._health": (
        "commands kinds leaders processes remedies stopped_groups store_health verdict"
    ),
    "contracts._messages": (
        "archive audit_requests bugs cache_requests capacity_counts carried_trace catalog_requests"
        " checkpoint_requests clock events failures fault_requests frontend_reports housekeeping"
        " ledger_rows level_preparation missing_orders offers order_requests order_selection"
        " replica_gauges reports shop_requests"
    ),
    "contracts._preview": "prediction preview records sale_effects seat_effects",
    "contracts._rules": (
        "attribute_kinds attributes extended item_rules limits plain_purchases price_decimals"
        " prices retries revision shop_limits spreadsheet still_selling supply_rules text"
        " transitions used_items"
    ),
    "editions": (
        "activity bookstore files item_files market money shop start stocks text_files toys"
    ),
    "editions.bookstore": "routes_cache routes_catalog routes_common routes_frontend routes_order",
    "editions.item_files": (
        "_column_names _currency _draft _export_columns _invalid_rows _offers _options _prices"
        " _quantities _rule_columns _status _stock_columns _times _unused _variants _workbook"
        " _workbook_script amounts columns decoration drafts ids init_lines plain_table reader"
        " sale_rules sheet shop_values shopify woocommerce"
    ),
    "editions.market": "dialects routes_catalog routes_frontend routes_order routes_requests",
    "frontend": "api app dependencies events monitor routing ui wsgi",
    "frontend.api": "_bodies _openapi _routes",
    "frontend.api._bodies": (
        "attribute_fields audit_response cluster_document cluster_responses fields read_responses"
        " rejections representations response_headers responses write_requests"
    ),
    "frontend.api._openapi": "blocks cluster document events json_schemas ledger reports",
    "frontend.api._routes": (
        "availability clock cluster cluster_events controls events item_export item_preview items"
        " ledger order_access order_lists order_reports orders response_cache resume_sales sales"
        " upgrade"
    ),
    "frontend.events": "cursors feed pages source watcher",
    "frontend.monitor": (
        "_configuration _readiness _rows audit checks controls divergence fault_watch health"
        " history latencies observer peer_link peers sales_meter sales_record supervisor upgrade"
    ),
    "frontend.routing": (
        "_sale_clock cache_log cluster_client copies diagnosis feature_level order_reader permits"
        " picker purchasing reading routes traced_client tries view"
    ),
    "frontend.ui": "lessons page_files routes_page",
    "http": "_overload _process _server _web serve",
    "http._overload": "admission lanes one_at_a_time passes rates request_queue shared_reads",
    "http._process": "allocator asgi_worker fork_server gunicorn_environment health parent_death",
    "http._server": (
        "batch_bodies connection connection_table dispatcher https input_budget listener"
        " long_bodies malformed messages output_budget request_limits request_threads wsgi_adapter"
    ),
    "http._web": (
        "access application audit audit_fields cross_site current digest_response documents"
        " edition_routes feeds forwarded_prefix limits logged_keys long_polls loop_routes"
        " named_tokens nulls private_store problems public_keys replica_routes replies request_ids"
        " request_log request_spans shared_tokens url_cache validation web"
    ),
    "lab": (
        "_check_lab bench checkers cluster control downtime faults lessons report scenarios"
        " workload"
    ),
    "lab._check_lab": (
        "advice basic_checks cache_probe client fault_checks gradebook lab_file labs lesson outage"
        " problems process_tree processes races report responses rules runner session shopper stock"
        " submission transport"
    ),
    "lab.bench": (
        "_archiving _call_counts _call_probe _cloud_disks _cloud_sale _connections _histograms"
        " _https _mass_expiry _rush _rush_checks _rush_history _rush_sale _tuned_server bare_app"
        " cost_by_tier cpu_time failover flame_graphs held_store large_catalog lasting_faults"
        " measuring one_request overload parameter_sweep process_costs rival_app rivals scale"
        " sold_store systems_under_test throughput tuned_app tuned_comparison tuned_results"
        " tuned_sql viewers wrk wrk_workloads"
    ),
    "lab.bench._cloud_disks": "cgroups disks probe",
    "lab.bench._cloud_sale": (
        "buyers comparison earlier_orders large_journal results sql systems workload"
    ),
    "lab.checkers": (
        "_order_operations _orders _shop_feed conservation history item_histories linearizability"
        " shop shop_history shop_model shop_responses"
    ),
    "lab.cluster": "fault_injection kubernetes local port",
    "lab.faults": "kinds runner",
    "lab.lessons": "player",
    "lab.report": (
        "_matplotlib _rush_plot _sale_tables customers document evaluation evaluation_plots"
        " parameter_sweep plots results scenarios stylesheet timeline tuned_tables writer"
    ),
    "lab.scenarios": (
        "cluster_scenarios context crash_scenarios fault_scenarios feed_consumer flash_sale"
        " flash_sale_checks flash_sale_customers frontend_scenarios frontend_views golden items job"
        " kill_loop kill_scenarios lasting_fault_scenarios log_marks pod_deletion_scenarios"
        " post_run_checks purchase_scenarios run_timeline runner timed_faults"
    ),
    "lab.workload": (
        "_buyer _crowd connection customer_arguments customer_job customers engine event_loop"
        " generator latencies load_process recording steady_load store"
    ),
    "leases": "client holder manager slow_holders",
    "ledger": (
        "_clock_shifts _item_creations _item_export _live_orders _order_scan _received_rows"
        " _row_pages _sales_series _sales_tally checkpoints columns compared_states"
        " compared_summaries digest_votes event_feed event_keys json_text order_book records sales"
        " tables totals_digest"
    ),
    "local": (
        "_forks _https _place _private_format errors event_file folder interrupts launcher layout"
        " lost_data modes ports processes readiness"
    ),
    "migrations": (
        "backups commands journal_1 offline replica_directory states store_files translation"
    ),
    "net": (
        "_audience _decimals_proof certificates connection_manager connector fault_control faults"
        " frames gathering handshake internal_server memory_transport outgoing streams transport"
    ),
    "node": (
        "_archive_route _bugs _failed_entries _gauges _halted _shares _stalls _witness app"
        " disk_delay driver large_events node pending_requests replica row_copying store_delay"
        " table_writer traced_node waiter"
    ),
    "ops": (
        "_certificate_files _child _json_exchange _paths _progress _text_files _version"
        " _watched_files clock config coroutines deprecated_names descriptors errors files"
        " json_client lifecycle permits random_ids telemetry terminal ticker"
    ),
    "ops.config": (
        "_archive_target _named_tokens _store_variable _token_files arguments csv_directory"
        " setting_kinds setting_records settings"
    ),
    "ops.telemetry": (
        "_audit_log _best_effort _histograms _key_digests activity_log deferred deprecated_metrics"
        " logs meanings metrics problem_metrics request_load scrape tracing"
    ),
    "order": (
        "_purchases audit_queries catalog_watch forwarding known_orders ledger_follower lookups"
        " recorder sequencer service state_machine state_reads submissions totals wsgi"
    ),
    "replication": (
        "_halting _pieces _proofs _rejoining _snapshot_text _write_queue applier bootstrap"
        " campaign_timer core effects election entry_kinds events first_start fitness follower"
        " incoming_rows lag leadership level_change levels links log log_sync log_writer membership"
        " messages migrated newcomers outbox outliers policies policy reads replicator rounds rows"
        " settings stamps state state_machine state_transfer states status tracker transfer"
        " transfer_backoff unsupported visibility vital_signs voters wire"
    ),
    "replication.policies": "leader primary_backup raft",
    "storage": (
        "_decimals_file _poisoned _private_file _proofs_file _wal backup data_folder"
        " failing_journal high_water_mark journal journal_failures journal_files journal_rows"
        " memory_journal restore row_copy row_table sqlite_access"
    ),
}
