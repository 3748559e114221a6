using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>The <c>tune.lua</c> lines. Times are CPU time, and 0 is no limit.</summary>
internal sealed class LuaSettings
{
    public int SessionMs { get; private set; } = 4000;

    public int ServiceMs { get; private set; } = 4000;

    public int TaskMs { get; private set; }

    public int BurstMs { get; private set; } = 1000;

    public int Instructions { get; private set; } = 10_000;

    /// <summary>CPU time before a script lets other clients have their turn; 0 with <c>forced-yield</c>.</summary>
    public int SliceMicroseconds { get; private set; } = 1000;

    public long MemoryBytes { get; private set; }

    public bool HasBooleans { get; private set; }

    public bool UsesLoggers { get; private set; } = true;

    /// <summary>Whether log messages also go to stderr. Null means that they do only if no logger gets them.</summary>
    public bool? UsesStderr { get; private set; }

    /// <summary>
    /// Applies a setting. Returns null, or a description of the expected value if the given one is invalid.
    /// </summary>
    public string? Set(string name, string value)
    {
        bool isTime = Units.Time(value, out int ms, out _) == Units.TimeError.None;
        bool isNumber = int.TryParse(value, NumberStyles.None, null, out int number);
        switch (name)
        {
            case "session-timeout" or "service-timeout" or "task-timeout" or "burst-timeout" when isTime:
                if (name == "session-timeout")
                {
                    SessionMs = ms;
                }

                if (name == "service-timeout")
                {
                    ServiceMs = ms;
                }

                if (name == "task-timeout")
                {
                    TaskMs = ms;
                }

                if (name == "burst-timeout")
                {
                    BurstMs = ms;
                }

                return null;
            case "forced-yield" when number > 0:
                Instructions = number;
                SliceMicroseconds = 0;
                return null;
            case "maxmem" or "forced-yield":
                if (name == "maxmem")
                {
                    MemoryBytes = (long)number << 20;
                }

                return isNumber ? null : "a number";
            case "bool-sample-conversion":
                HasBooleans = value == "normal";
                return value is "normal" or "pre-3.1-bug" ? null : "'normal' or 'pre-3.1-bug'";
            case "log.loggers":
                UsesLoggers = value != "off";
                return value is "on" or "off" ? null : "'on' or 'off'";
            case "log.stderr":
                UsesStderr = value == "auto" ? null : value == "on";
                return value is "on" or "off" or "auto" ? null : "'on', 'off' or 'auto'";
            default:
                return "a time, such as 4s";
        }
    }
}
