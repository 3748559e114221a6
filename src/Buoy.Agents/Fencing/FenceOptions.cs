using System.Globalization;

namespace Buoy.Agents.Fencing;

/// <summary>How to determine which machines a fence device can fence (<c>pcmk_host_check</c>).</summary>
public enum HostCheck
{
    /// <summary>
    /// The parameter is not set. The agent's <c>list</c> action is used, or else <c>status</c>. If it has neither, the
    /// device can fence every machine.
    /// </summary>
    Automatic,

    /// <summary>The machines in <c>pcmk_host_list</c> and <c>pcmk_host_map</c>.</summary>
    StaticList,

    /// <summary>The machines that the agent's <c>list</c> action prints.</summary>
    DynamicList,

    /// <summary>The machines whose state the agent's <c>status</c> action can report.</summary>
    Status,

    /// <summary>Every machine.</summary>
    None,
}

/// <summary>
/// The <c>pcmk_*</c> parameters of a fence device, which the cluster interprets and the agent does not see
/// (pacemaker-fenced(7); Pacemaker Explained, "Special Meta-Attributes for Fencing Resources").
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

    /// <summary>How to determine which machines the device can fence.</summary>
    public HostCheck Check { get; }

    /// <summary>The agent's parameter that names the machine, or null to take it from the agent's meta-data.</summary>
    public string? HostArgument => Text("pcmk_host_argument");

    /// <summary>How many actions may run at once on this device. With 0 or less there is no limit.</summary>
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

    /// <summary>Reads the options from all of a device's parameters.</summary>
    public static FenceOptions Read(IReadOnlyDictionary<string, string> parameters) => new(parameters);

    /// <summary>
    /// Parses <c>pcmk_host_list</c>, or the output of the <c>list</c> action. Host names are case-insensitive.
    /// </summary>
    public static HashSet<string> ReadHosts(string text) => text
        .Split([' ', ',', ';', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .ToHashSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns whether the device can fence a machine, or null if the device must be queried.</summary>
    public bool? CanFence(string target) => Check switch
    {
        HostCheck.None => true,
        HostCheck.StaticList => _list.Contains(target) || _map.ContainsKey(target),
        _ => null,
    };

    /// <summary>Returns the device's name for a machine, according to <c>pcmk_host_map</c>.</summary>
    public string PlugOf(string target) => _map.GetValueOrDefault(target, target);

    /// <summary>
    /// Returns the action name that is passed to the agent. The parameter <c>action</c> is treated as in Pacemaker 2.1.
    /// </summary>
    public string ActionFor(string action) => Text($"pcmk_{action}_action")
        ?? (action is "reboot" or "off" && Text("action") is { } given and not "reboot" ? given : action);

    /// <summary>Returns an action's timeout in milliseconds, including all retries.</summary>
    public int TimeoutMs(string action, int otherwise)
    {
        if (Text($"pcmk_{action}_timeout") is { } t && Interval.Parse(t, 1000) is long ms && ms > 0)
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

    /// <summary>
    /// Returns the longest wait before a machine is fenced, in milliseconds: <c>pcmk_delay_max</c>, but at least
    /// <c>pcmk_delay_base</c>.
    /// </summary>
    public long LongestDelayMs(string target) => Math.Max(BaseDelayMs(target), Time(Text("pcmk_delay_max")));

    /// <summary>
    /// Returns the wait before a machine is fenced, in milliseconds: <c>pcmk_delay_base</c> plus a random part that
    /// keeps it below <c>pcmk_delay_max</c>.
    /// </summary>
    /// <param name="target">The machine.</param>
    /// <param name="random">A random number that is at least 0 and less than 1.</param>
    public long DelayMs(string target, double random)
    {
        long min = BaseDelayMs(target);
        return min + (long)((LongestDelayMs(target) - min) * random);
    }

    /// <summary>The parameters that are the agent's own.</summary>
    public IEnumerable<KeyValuePair<string, string>> OfTheAgent() => _parameters.Where(static p =>
        !NotForTheAgent.Contains(p.Key) && p.Key.Split('_')
            is not (["CRM", "meta", ..] or ["pcmk", _, "action" or "timeout" or "retries"]));

    /// <summary>
    /// Reads <c>pcmk_delay_base</c>, which is either one time for all machines or a map such as
    /// <c>node1:5s;node2:10s</c>.
    /// </summary>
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

    /// <summary>
    /// Parses a map such as <c>node1:1;node2:2,3</c>. Pairs are separated by semicolons or whitespace, and a backslash
    /// escapes the next character.
    /// </summary>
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
