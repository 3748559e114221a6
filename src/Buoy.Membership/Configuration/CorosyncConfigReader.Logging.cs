using System.Globalization;

namespace Buoy.Membership.Configuration;

/// <content>Reads the logging {} and system {} sections.</content>
internal sealed partial class CorosyncConfigReader
{
    private static readonly string[] YesNo = ["yes", "no", "on", "off"];
    private static readonly string[] OnOff = ["on", "off"];

    private static readonly string[] Priorities =
        ["alert", "crit", "debug", "emerg", "err", "error", "info", "notice", "warning"];

    private static readonly string[] Facilities =
    [
        "auth", "authpriv", "cron", "daemon", "ftp", "kern", "lpr", "mail", "news", "syslog", "user", "uucp", "local0",
        "local1", "local2", "local3", "local4", "local5", "local6", "local7",
    ];

    private static readonly string[] Targets =
    [
        "to_stderr", "to_logfile", "to_syslog", "logfile", "logfile_priority", "syslog_facility", "syslog_priority",
        "debug",
    ];

    private LoggingSettings ReadLogging(ConfigSection? s)
    {
        if (s is null)
        {
            return new LoggingSettings();
        }

        WarnOfUnknown(s, [.. Targets, "timestamp", "fileline", "function_name", "blackbox"], ["logger_subsys"]);
        foreach (var sub in s.Sections.Where(sub => sub.Name == "logger_subsys"))
        {
            string name = sub.Find("subsys")?.Value ?? throw Error(sub.Line, "logger_subsys without subsys",
                "subsys: NAME");
            var own = ReadTargets(sub);
            WarnOfUnknown(sub, [.. Targets, "subsys", "timestamp", "fileline", "function_name"], []);
            if (own.Debug || sub.Entries.Exists(e => e.Key is not ("subsys" or "debug")))
            {
                Warn(sub.Line, $"logger_subsys {name} has no effect here: the log is not divided by subsystems");
            }
        }

        var logging = ReadTargets(s);
        if (logging is { ToLogfile: true, Logfile: null })
        {
            Warn(s.Find("to_logfile")!.Line, "to_logfile has no effect without logfile: PATH");
        }

        foreach (string key in (string[])["fileline", "function_name"])
        {
            if (Flag(s, key, false, OnOff))
            {
                Warn(s.Find(key)!.Line, $"{key} has no effect here: a line is named by its number in brackets");
            }
        }

        _ = Flag(s, "blackbox", true, OnOff);
        return logging with
        {
            Timestamp = s.Find("timestamp") is { } t ? OneOf(t, "off", "on", "hires") : "hires",
        };
    }

    private LoggingSettings ReadTargets(ConfigSection s) => new()
    {
        ToStderr = Flag(s, "to_stderr", true, YesNo),
        ToLogfile = Flag(s, "to_logfile", false, YesNo),
        Logfile = s.Find("logfile") is { Value.Length: > 0 } path ? path.Value : null,
        ToSyslog = Flag(s, "to_syslog", true, YesNo),
        SyslogFacility = s.Find("syslog_facility") is { } f ? OneOf(f, Facilities) : "daemon",
        SyslogPriority = s.Find("syslog_priority") is { } p ? OneOf(p, Priorities) : "info",
        LogfilePriority = s.Find("logfile_priority") is { } q ? OneOf(q, Priorities) : "info",
        Debug = s.Find("debug") is { } d && OneOf(d, "on", "off", "trace") != "off",
    };

    /// <summary>
    /// Reads the scheduling priority from system {}. The other keys concern only Corosync's own process.
    /// </summary>
    private SystemSettings ReadSystem(ConfigSection? s)
    {
        if (s is null)
        {
            return new SystemSettings();
        }

        WarnOfUnknown(
            s,
            ["qb_ipc_type", "sched_rr", "priority", "move_to_root_cgroup", "allow_knet_handle_fallback", "state_dir"],
            []);
        foreach (var (key, why) in ((string, string)[])[
            ("qb_ipc_type", "Buoy's tools use another protocol"),
            ("allow_knet_handle_fallback", "links need no privilege"),
            ("state_dir", "see BUOY_STATE")])
        {
            if (s.Find(key) is { } entry)
            {
                Warn(entry.Line, $"{key} has no effect here: {why}");
            }
        }

        if (s.Find("qb_ipc_type") is { } ipc)
        {
            _ = OneOf(ipc, "native", "shm", "socket");
        }

        if (s.Find("allow_knet_handle_fallback") is { } fallback)
        {
            _ = OneOf(fallback, "yes", "no");
        }

        bool? roundRobin = s.Find("sched_rr") is { } rr ? OneOf(rr, "yes", "no") == "yes" : null;
        var priority = s.Find("priority");
        if (priority is not null && roundRobin != false)
        {
            Warn(priority.Line, "priority has no effect here: it is valid only with sched_rr: no");
        }

        var plain = new SystemSettings();
        return plain with
        {
            RoundRobin = roundRobin,
            Nice = priority is null || roundRobin != false ? plain.Nice : NiceOf(priority),
            RootGroup = ReadRootGroup(s),
        };
    }

    private RootGroupUse ReadRootGroup(ConfigSection system)
    {
        if (system.Find("move_to_root_cgroup") is not { } group)
        {
            return RootGroupUse.Auto;
        }

        return OneOf(group, "yes", "no", "auto") switch
        {
            "yes" => RootGroupUse.Yes,
            "no" => RootGroupUse.No,
            _ => RootGroupUse.Auto,
        };
    }

    /// <summary>
    /// Parses "max", "min" or a nice(1) value. Anything else only causes a warning, because Corosync accepts and
    /// ignores it.
    /// </summary>
    private int NiceOf(ConfigEntry priority)
    {
        switch (priority.Value)
        {
            case "max":
                return SystemSettings.MinNice;
            case "min":
                return 19;
            case var text when int.TryParse(
                text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int nice):
                return Math.Clamp(nice, SystemSettings.MinNice, 19);
            default:
                Warn(priority.Line, $"priority: {priority.Value} has no effect: expected max, min or a number");
                return new SystemSettings().Nice;
        }
    }
}
