using System.Globalization;

namespace Buoy.Agents;

/// <summary>How it is found out which machines a fence device can fence (<c>pcmk_host_check</c>).</summary>
public enum HostCheck
{
    /// <summary>Not said: by <c>list</c>, else by <c>status</c>, where the agent has them; else it can fence
    /// all.</summary>
    Automatic,

    /// <summary>Those of <c>pcmk_host_list</c> and <c>pcmk_host_map</c>.</summary>
    StaticList,

    /// <summary>Those that the agent's <c>list</c> names.</summary>
    DynamicList,

    /// <summary>Those of which the agent's <c>status</c> knows the state.</summary>
    Status,

    /// <summary>Every machine.</summary>
    None,
}

/// <summary>
/// The parameters of a fence device that are the cluster's, not the agent's: <c>pcmk_*</c> (pacemaker-fenced(7);
/// Pacemaker Explained, "Special Meta-Attributes for Fencing Resources"). Pure.
/// </summary>
public sealed class FenceOptions
{
    private const int DefaultTries = 2;
    private static readonly HashSet<string> NotForTheAgent =
    [
        "action", "crm_feature_set", "provides", "stonith-timeout", "pcmk_action_limit", "pcmk_delay_base",
        "pcmk_delay_max", "pcmk_host_argument", "pcmk_host_check", "pcmk_host_list", "pcmk_host_map",
    ];

    private readonly IReadOnlyDictionary<string, string> _parameters;
    private readonly Dictionary<string, string> _map;
    private readonly HashSet<string> _list;

    private FenceOptions(IReadOnlyDictionary<string, string> parameters)
    {
        _parameters = parameters;
        _map = ReadMap(Text("pcmk_host_map") ?? "");
        _list = ReadHosts(Text("pcmk_host_list") ?? "");
        bool named = _map.Count > 0 || _list.Count > 0;
        Check = Text("pcmk_host_check") switch
        {
            "static-list" => HostCheck.StaticList,
            "dynamic-list" => HostCheck.DynamicList,
            "status" => HostCheck.Status,
            "none" => HostCheck.None,
            _ => named ? HostCheck.StaticList : HostCheck.Automatic,
        };
    }

    /// <summary>How to find out whom it fences.</summary>
    public HostCheck Check { get; }

    /// <summary>The agent's parameter that names the machine; null: the agent's meta-data tells it.</summary>
    public string? HostArgument => Text("pcmk_host_argument");

    /// <summary>Actions at once on this device; 0 or less: no limit.</summary>
    public int ActionLimit
    {
        get
        {
            if (int.TryParse(Text("pcmk_action_limit"), CultureInfo.InvariantCulture, out int n))
            {
                return n;
            }

            return 1;
        }
    }

    /// <summary>Reads them from all of a device's parameters.</summary>
    public static FenceOptions Read(IReadOnlyDictionary<string, string> parameters) => new(parameters);

    /// <summary>Of <c>pcmk_host_list</c>, or of what <c>list</c> prints. Host names have no case.</summary>
    public static HashSet<string> ReadHosts(string text) => text
        .Split([' ', ',', ';', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .ToHashSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether it can fence a machine; null: the device must be asked.</summary>
    public bool? CanFence(string target) => Check switch
    {
        HostCheck.None => true,
        HostCheck.StaticList => _list.Contains(target) || _map.ContainsKey(target),
        _ => null,
    };

    /// <summary>What the device calls a machine.</summary>
    public string PlugOf(string target) => _map.GetValueOrDefault(target, target);

    /// <summary>What the agent is told for an action. The parameter <c>action</c> counts as in Pacemaker 2.1.</summary>
    public string ActionFor(string action) => Text($"pcmk_{action}_action")
        ?? (action is "reboot" or "off" && Text("action") is { } given and not "reboot" ? given : action);

    /// <summary>Milliseconds that an action has, tries included.</summary>
    public int TimeoutMs(string action, int otherwise)
    {
        if (Text($"pcmk_{action}_timeout") is { } t && Interval.Parse(t, 1000) is > 0 and var ms)
        {
            return (int)Math.Min(ms, int.MaxValue / 2);
        }

        return otherwise;
    }

    /// <summary>How often an action is tried while there is time; <c>pcmk_*_retries</c> counts the first try
    /// too.</summary>
    public int Tries(string action)
    {
        if (int.TryParse(Text($"pcmk_{action}_retries"), CultureInfo.InvariantCulture, out int n))
        {
            return Math.Max(1, n);
        }

        return DefaultTries;
    }

    /// <summary>Longest wait before a machine is fenced, ms: <c>pcmk_delay_max</c>, at least the base.</summary>
    public long LongestDelayMs(string target) => Math.Max(BaseDelayMs(target), Time(Text("pcmk_delay_max")));

    /// <summary>
    /// Wait before a machine is fenced, ms: <c>pcmk_delay_base</c> and a random part that keeps it below
    /// <c>pcmk_delay_max</c>.
    /// </summary>
    /// <param name="target">The machine.</param>
    /// <param name="random">0 to below 1.</param>
    public long DelayMs(string target, double random)
    {
        long min = BaseDelayMs(target);
        return min + (long)((LongestDelayMs(target) - min) * random);
    }

    /// <summary>The parameters that are the agent's own.</summary>
    public IEnumerable<KeyValuePair<string, string>> OfTheAgent() => _parameters.Where(static p =>
        !NotForTheAgent.Contains(p.Key) && p.Key.Split('_')
            is not (["CRM", "meta", ..] or ["pcmk", _, "action" or "timeout" or "retries"]));

    /// <summary>One time for all machines, or <c>node1:5s;node2:10s</c>.</summary>
    private long BaseDelayMs(string target)
    {
        string? text = Text("pcmk_delay_base");
        if (text is null || !text.Contains(':'))
        {
            return Time(text);
        }

        return Time(ReadMap(text).GetValueOrDefault(target));
    }

    private static long Time(string? text) => text is null ? 0 : Interval.Parse(text.Trim(), 1000) ?? 0;

    private string? Text(string name)
    {
        if (_parameters.TryGetValue(name, out string? value) && value.Trim() is { Length: > 0 } text)
        {
            return text;
        }

        return null;
    }

    /// <summary><c>node1:1;node2:2,3</c>: pairs parted by semicolons or blanks; a backslash keeps the next
    /// character.</summary>
    private static Dictionary<string, string> ReadMap(string text)
    {
        var map = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var word = new System.Text.StringBuilder();
        string? name = null;
        for (int i = 0; i <= text.Length; i++)
        {
            char c = i < text.Length ? text[i] : ';';
            if (c == '\\' && i + 1 < text.Length)
            {
                word.Append(text[++i]);
            }
            else if (c is ';' or ' ' or '\t' or '\n')
            {
                if (name is { Length: > 0 } && word.Length > 0)
                {
                    map[name] = word.ToString();
                }

                name = null;
                word.Clear();
            }
            else if (c is ':' or '=' && name is null)
            {
                name = word.ToString();
                word.Clear();
            }
            else
            {
                word.Append(c);
            }
        }

        return map;
    }
}
