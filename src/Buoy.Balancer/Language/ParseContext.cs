using Buoy.Linux.Processes;

namespace Buoy.Balancer.Language;

/// <summary>The state of the parser: the current line's words and location, and the messages so far.</summary>
internal partial class ParseContext(Func<string, string?> environment)
{
    private const int MaxFatal = 50;
    private const string MustBeCorrected = "Correct this: a check, an apply and a reload refuse it.";

    /// <summary>Returns the ID of a user name, or null if it is unknown.</summary>
    public Func<string, int?> FindUser { get; init; } = ProcessAccounts.FindUser;

    /// <summary>Returns the ID of a group name, or null if it is unknown.</summary>
    public Func<string, int?> FindGroup { get; init; } = ProcessAccounts.FindGroup;

    /// <summary>Can encrypted passwords be compared on this machine?</summary>
    public bool CanHash { get; init; } = Linux.PasswordHash.IsAvailable;

    private readonly Dictionary<string, string?> _set = new(StringComparer.Ordinal);

    /// <summary>A <c>setenv</c> can use a variable twice, so thirty lines could make gigabytes.</summary>
    private readonly InputBudget _expanded = new("bytes from variables", 16 << 20);

    public List<Diagnostic> Diagnostics { get; } = [];
    public int Alerts { get; private set; }
    public bool TooMany => Alerts > MaxFatal - 1;
    public SourcePlace Place { get; set; }
    public List<string> Words { get; set; } = [];

    /// <summary>The line began with <c>no</c>.</summary>
    public bool Negated { get; set; }

    public string Keyword => Words[0];

    /// <summary>
    /// The word at <paramref name="index"/>. It is empty past the last word, as in HAProxy's argument array.
    /// </summary>
    public string this[int index] => index < Words.Count ? Words[index] : "";

    /// <summary>The <c>unix-bind</c> settings that apply to the following Unix sockets.</summary>
    public UnixBind UnixBind { get; set; } = new();

    /// <summary>Proxies read so far.</summary>
    public int ProxyCount { get; set; }

    /// <summary>
    /// The number of proxies before the first <c>stats</c> line of the global section, at which HAProxy creates the
    /// runtime API's internal proxy. Null if there is no such line.
    /// </summary>
    public int? RuntimeProxyAt { get; set; }

    /// <summary>The name of the current section, or its type if it has no name.</summary>
    public string Section { get; set; } = "";

    /// <summary>Returns an environment variable or a pseudo-variable of manual 2.3, or null if it is not set.</summary>
    public string? Variable(string name) => name switch
    {
        ".FILE" => Place.File,
        ".LINE" => Place.Line.ToString(System.Globalization.CultureInfo.InvariantCulture),
        ".SECTION" => Section,
        _ => Counted(EnvironmentVariable(name)),
    };

    private string? Counted(string? value)
    {
        _expanded.Take(value?.Length ?? 0);
        return value;
    }

    private string? EnvironmentVariable(string name)
    {
        if (_set.TryGetValue(name, out string? value))
        {
            return value;
        }

        return environment(name) is { } text ? ByteText.FromSystem(text) : null;
    }

    /// <summary>
    /// Sets an environment variable for the following lines, or removes it if the value is null. With
    /// <see cref="Export"/>, the process's environment changes too.
    /// </summary>
    public void SetVariable(string name, string? value)
    {
        _set[name] = value;
        Export?.Invoke(name, value is null ? null : ByteText.ToSystem(value));
    }

    /// <summary>
    /// Called for each variable that is set. If it is null, variables affect only this configuration.
    /// </summary>
    public Action<string, string?>? Export { get; init; }

    /// <summary>Whether <c>-L</c> has set the local peer's name, which <c>localpeer</c> then does not change.</summary>
    public bool PeerNamed { get; init; }

    /// <summary>
    /// Returns a text that is written into headers without a rule. The buffers have only a fixed reserve for those.
    /// </summary>
    /// <exception cref="LimitException"/>
    public string HeaderText(string text)
    {
        const int MaxLength = 2048;
        if (text.Length > MaxLength)
        {
            throw new LimitException($"'{Keyword}' adds {text.Length} bytes to a header, expected at most {MaxLength}");
        }

        return text;
    }

    /// <summary>Adds an alert with HAProxy's usual prefix.</summary>
    public void Alert(string text) => Add(Severity.Alert, $"config : parsing [{Place}] : {text}");

    /// <summary>Adds an alert for a line that was read earlier.</summary>
    public void AlertAt(SourcePlace place, string text) => Add(Severity.Alert, $"config : parsing [{place}] : {text}");

    /// <summary>Adds an alert without the space before the colon, as HAProxy does for some directives.</summary>
    public void AlertTight(string text) => Add(Severity.Alert, $"config : parsing [{Place}]: {text}");

    public void Warning(string text) => Add(Severity.Warning, $"config : parsing [{Place}] : {text}");

    public void WarningTight(string text) => Add(Severity.Warning, $"config : parsing [{Place}]: {text}");

    public void Add(Severity severity, string text)
    {
        Diagnostics.Add(new Diagnostic(severity, text));
        if (severity == Severity.Alert)
        {
            Alerts++;
        }
    }

    /// <summary>Makes the configuration invalid without adding an alert. It is used after a warning.</summary>
    public void Fail() => Alerts++;

    /// <summary>Adds an alert that does not make the configuration invalid, as in HAProxy.</summary>
    public void AlertOnly(string text) =>
        Diagnostics.Add(new Diagnostic(Severity.Alert, $"config : parsing [{Place}] : {text}"));

    /// <summary>
    /// Whether there was an error at which HAProxy stops parsing. No further line is read, and the number of errors is
    /// not reported.
    /// </summary>
    public bool Aborted { get; private set; }

    /// <summary>Adds an alert and stops parsing.</summary>
    public void Abort(string text)
    {
        Alert(text);
        Aborted = true;
    }

    /// <summary>Like <see cref="Abort"/>, without the space before the colon.</summary>
    public void AbortTight(string text)
    {
        AlertTight(text);
        Aborted = true;
    }

    /// <summary>Like <see cref="Abort"/>, without any prefix.</summary>
    public void AbortPlain(string text)
    {
        Add(Severity.Alert, text);
        Aborted = true;
    }

    /// <summary><c>-dD</c>: whether diagnostic warnings are printed.</summary>
    public bool Diagnosing { get; init; }

    /// <summary>Like <see cref="Units.Time"/>, and warns about characters after the unit.</summary>
    public Units.TimeError Time(string text, out int milliseconds, out string unexpected, int unit = 1)
    {
        var error = Units.Time(text, out milliseconds, out unexpected, unit);
        if (error == Units.TimeError.None && unexpected.Length > 0)
        {
            Add(Severity.Warning, $"config : '{unexpected}' after the unit of the time '{text}' is dropped. Write one "
                + "number with one of us, ms, s, m, h and d.");
        }

        return error;
    }

    /// <summary>Warns that a setting has no effect, once for each line.</summary>
    public void Ignored(string what, string why, SourcePlace? place = null) =>
        Advise($"config : parsing [{place ?? Place}] : '{what}' is ignored: {why}.");

    /// <summary>
    /// Warns once, without failing <c>zero-warning</c>, because HAProxy gives no such warning.
    /// </summary>
    public void Advise(string text)
    {
        if (!Diagnostics.Exists(d => d.Text == text))
        {
            Diagnostics.Add(new Diagnostic(Severity.Warning, text) { Advisory = true });
        }
    }

    /// <summary>
    /// Whether a mistake is only a warning. A mistake is an error that need not take a whole site down, because there
    /// is a way on that lets no request pass. Checks, applies and reloads refuse it like any other error. A cluster's
    /// start has no previous process to fall back on, and may have its files from a stored revision or a backup, so it
    /// warns and goes on.
    /// </summary>
    public bool SurvivesMistakes { get; init; }

    /// <summary>The lines whose mistakes were survived.</summary>
    public List<SourcePlace> Survived { get; } = [];

    /// <summary>Set by a parser whose error on this line is a mistake, if the line's proxy is then closed.</summary>
    public bool ClosesProxy { get; set; }

    /// <summary>Reports a mistake. The caller goes on with something that is safe.</summary>
    public void Mistake(string text, SourcePlace? place = null)
    {
        string message = $"config : parsing [{place ?? Place}] : {text}";
        if (SurvivesMistakes)
        {
            Survived.Add(place ?? Place);
            Advise($"{message} {MustBeCorrected}");
            return;
        }

        Add(Severity.Alert, message);
    }

    /// <summary>Turns the errors since an earlier state of the messages into warnings, and reads on.</summary>
    /// <param name="messages">The number of <see cref="Diagnostics"/> then.</param>
    /// <param name="alerts">The number of <see cref="Alerts"/> then.</param>
    /// <param name="consequence">A sentence that says what happens instead.</param>
    public void Survive(int messages, int alerts, string consequence)
    {
        for (int i = messages; i < Diagnostics.Count; i++)
        {
            if (Diagnostics[i].Severity == Severity.Alert)
            {
                Diagnostics[i] = Diagnostics[i] with { Severity = Severity.Warning, Advisory = true };
            }
        }

        Survived.Add(Place);
        Alerts = alerts;
        Aborted = false;
        Advise($"config : parsing [{Place}] : {consequence} {MustBeCorrected}");
    }

    /// <summary>Returns the first error of a parser without reporting it, or null.</summary>
    public string? Attempt(Action read)
    {
        int before = Diagnostics.Count;
        int alerts = Alerts;
        try
        {
            read();
        }
        catch (ConfigurationException e)
        {
            Add(Severity.Alert, e.Message);
        }

        var added = Diagnostics[before..];
        Diagnostics.RemoveRange(before, added.Count);
        Diagnostics.AddRange(added.Where(static d => d.Severity != Severity.Alert)
            .Select(static d => d with { Advisory = true }));
        Alerts = alerts;
        return added.Find(static d => d.Severity == Severity.Alert)?.Text.Replace("config : ", "")
            .Replace($"parsing [{Place}] : ", "").TrimEnd('.', '\n');
    }

    public void NotSupported(string what) => Alert($"'{what}' is not supported yet");

    /// <summary>
    /// The keywords whose lines end with options, each with the index of the first word at which an empty word is not a
    /// value.
    /// </summary>
    private static readonly Dictionary<string, int> Options = new(StringComparer.Ordinal)
    {
        ["server"] = 3, ["default-server"] = 1, ["server-template"] = 4, ["bind"] = 2, ["peer"] = 3, ["option"] = 2,
        ["timeout"] = 3,
        ["maxconn"] = 2, ["balance"] = 2, ["hash-type"] = 2, ["retry-on"] = 2, ["cookie"] = 2, ["stick-table"] = 1,
        ["log"] = 3,
        ["compression"] = 3, ["source"] = 2, ["user"] = 2, ["tcp-check"] = 2, ["dgram-bind"] = 2, ["nameserver"] = 3,
    };

    /// <summary>
    /// Cuts the line at an empty word among its options, as HAProxy does, and warns that the rest is ignored.
    /// </summary>
    public void EndAtEmptyWord()
    {
        int empty = Options.TryGetValue(Words[0], out int first) && first < Words.Count ? Words.IndexOf("", first) : -1;
        if (empty < 0)
        {
            return;
        }

        Warning($"'{Words[0]}' ends at the empty argument {empty}: '{string.Join(' ', Words.Skip(empty + 1))}' is "
            + "ignored.");
        Words.RemoveRange(empty, Words.Count - empty);
    }

    /// <summary>As <see cref="AtMost"/> for a directive of more than one word.</summary>
    public bool AtMostAfter(int count, string name) => AtMost(count, name);

    /// <summary>
    /// Adds an alert and returns false if the line has more than <paramref name="count"/> words after the keyword.
    /// </summary>
    public bool AtMost(int count, string? name = null)
    {
        if (Words.Count <= count + 1)
        {
            return true;
        }

        Alert($"'{name ?? Keyword}' expects no further word, but got '{Words[count + 1]}'.");
        return false;
    }
}
