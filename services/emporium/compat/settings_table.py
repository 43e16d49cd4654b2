"""`runtime.settings_table` of release 0.1.0, which had a constant for each setting."""

from emporium._core.ops.config.setting_records import TABLE

globals().update({setting.name: setting for setting in TABLE})
