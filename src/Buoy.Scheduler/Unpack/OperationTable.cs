using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Unpack;

/// <summary>What happens when an operation fails, from mild to severe.</summary>
internal enum OnFail
{
    Ignore,
    Demote,
    Restart,
    ResetRemote,
    RestartContainer,
    Ban,
    Block,
    Stop,
    Standby,
    Fence,
}

/// <summary>A configured operation of a leaf.</summary>
internal sealed class Operation
{
    public required XElement Element { get; init; }
    public required string Id { get; init; }
    public required string Name { get; init; }
    public required long IntervalMs { get; init; }
    public required bool Enabled { get; init; }
    public ResourceRole? Role { get; init; }
}

/// <summary>
/// The configured operations of a leaf, and the effective settings of any operation (scheduler.md, "Operations").
/// </summary>
internal sealed class OperationTable
{
    public const long DefaultTimeoutMs = 20000;

    private readonly ConfigReader? _reader;
    private readonly RuleContext? _context;
    private readonly Dictionary<(string, long), Dictionary<string, string>> _meta = [];

    private OperationTable()
    {
    }

    public OperationTable(ConfigReader reader, RuleContext context, IEnumerable<XElement> operations)
    {
        _reader = reader;
        _context = context;
        All = operations.Select(Read).ToArray();
    }

    public static OperationTable Empty { get; } = new();

    /// <summary>The meta attributes of an operation for which nothing is configured.</summary>
    private static readonly Dictionary<string, string> _defaults = new(StringComparer.Ordinal)
    {
        ["timeout"] = DefaultTimeoutMs.ToString(CultureInfo.InvariantCulture),
    };

    public IReadOnlyList<Operation> All { get; } = [];

    /// <summary>The configured operation of this name and interval; migrations fall back to <c>migrate</c>.</summary>
    public Operation? Find(string name, long intervalMs, bool enabledOnly = false)
    {
        Operation? fallback = null;
        for (int i = 0; i < All.Count; i++)
        {
            Operation o = All[i];
            if (o.Enabled || !enabledOnly)
            {
                if (o.Name == name && o.IntervalMs == intervalMs)
                {
                    return o;
                }

                if (o.Name == "migrate" && name is "migrate_to" or "migrate_from")
                {
                    fallback ??= o;
                }
            }
        }

        return fallback;
    }

    /// <summary>
    /// Returns an operation's meta attributes, taken from its XML attributes, its own blocks and op_defaults, in this
    /// order. The timeout is always present, in milliseconds.
    /// </summary>
    public IReadOnlyDictionary<string, string> Meta(string name, long intervalMs)
    {
        if (_reader is null || _context is null)
        {
            return _defaults;
        }

        if (_meta.TryGetValue((name, intervalMs), out Dictionary<string, string>? known))
        {
            return known;
        }

        Operation? operation = Find(name, intervalMs);
        if (operation is null && intervalMs == 0 && name != "monitor" && _context.Class != "stonith"
            && !_reader.Section("op_defaults").HasElements)
        {
            return _defaults;
        }

        var meta = new Dictionary<string, string>(StringComparer.Ordinal);
        _meta[(name, intervalMs)] = meta;
        RuleContext context = _context with { OperationName = name, OperationIntervalMs = intervalMs };
        if (operation is not null)
        {
            foreach (XAttribute a in operation.Element.Attributes())
            {
                meta.TryAdd(a.Name.LocalName, a.Value);
            }

            _reader.Fill(meta, operation.Element, "meta_attributes", context);
        }
        else if (name == "monitor" && intervalMs == 0 && ProbeTimeout() is { } timeout)
        {
            meta["timeout"] = timeout;
        }

        _reader.Fill(meta, _reader.Section("op_defaults"), "meta_attributes", context);
        meta.Remove("id");
        meta.Remove("interval");
        if (intervalMs > 0)
        {
            meta["interval"] = intervalMs.ToString(CultureInfo.InvariantCulture);
        }

        if (_context.Class == "stonith" && ((name == "start") || (name == "monitor" && intervalMs == 0))
            && _context.Params?.GetValueOrDefault("pcmk_monitor_timeout") is { } fence)
        {
            meta["timeout"] = fence;
        }

        long ms = CibTime.Signed(meta.GetValueOrDefault("timeout")) is > 0 and long t ? t : DefaultTimeoutMs;
        meta["timeout"] = ms.ToString(CultureInfo.InvariantCulture);
        if (CibTime.Signed(meta.GetValueOrDefault("start-delay")) is { } delay)
        {
            meta["start-delay"] = delay.ToString(CultureInfo.InvariantCulture);
        }

        return meta;
    }

    public long TimeoutMs(string name, long intervalMs) =>
        Values.Number(Meta(name, intervalMs)["timeout"]) ?? DefaultTimeoutMs;

    /// <summary>The operation's own instance attributes.</summary>
    public IReadOnlyDictionary<string, string> Parameters(string name, long intervalMs)
    {
        var table = new Dictionary<string, string>(StringComparer.Ordinal);
        if (_reader is not null && _context is not null && Find(name, intervalMs) is { } operation)
        {
            _reader.Fill(
                table, operation.Element, "instance_attributes",
                _context with { OperationName = name, OperationIntervalMs = intervalMs });
        }

        return table;
    }

    private static Operation Read(XElement e) => new()
    {
        Element = e,
        Id = e.Id ?? "",
        Name = e.NameAttribute ?? "",
        IntervalMs = Math.Max(0, CibTime.Signed(e.Interval) ?? 0),
        Enabled = CibBoolean.Parse((string?)e.Attribute("enabled")) ?? true,
        Role = Roles.Parse(e.Role),
    };

    /// <summary>Only the attribute counts, and not what the monitor gets from its sets or from the defaults.</summary>
    private string? ProbeTimeout() =>
        All.Where(o => o is { Name: "monitor", IntervalMs: > 0, Enabled: true })
            .OrderBy(o => o.IntervalMs)
            .Select(o => (string?)o.Element.Attribute("timeout"))
            .FirstOrDefault();
}
