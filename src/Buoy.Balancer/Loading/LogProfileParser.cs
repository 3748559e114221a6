using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;

namespace Buoy.Balancer.Loading;

/// <summary>A log-profile section (configuration manual of 3.2, 8.3.5).</summary>
internal sealed class LogProfileParser
{
    private readonly LoadingContext _context;
    private readonly LogProfile _profile;

    public LogProfileParser(LoadingContext context, string name)
    {
        _context = context;
        _profile = new LogProfile(name);
        if (context.Words.Count != 2)
        {
            context.Alert("'log-profile' expects a name and nothing else.");
        }
        else if (!context.LogProfiles.TryAdd(name, _profile))
        {
            context.Alert($"a log-profile section '{name}' exists already.");
        }
    }

    /// <summary>
    /// Checks that every profile named on a <c>log</c> line exists. Called when all sections have been read.
    /// </summary>
    public static void Finish(LoadingContext context, BalancerConfig config)
    {
        var targets = config.Global.Logs.Concat(config.Proxies.SelectMany(static p => p.Logs))
            .Concat(config.LogForwards.SelectMany(static f => f.Logs));
        foreach (var t in targets.Where(t => t.Profile is { } p && !context.LogProfiles.ContainsKey(p)).Distinct())
        {
            context.Add(Severity.Alert, $"config : [{t.Place}] : unable to find the log-profile '{t.Profile}'.");
        }
    }

    public void Parse()
    {
        if (_context.Words is ["log-tag", var tag])
        {
            _profile.Tag = tag;
        }
        else if (_context.Keyword != "on" || _context.Words.Count < 3)
        {
            _context.Alert("a log-profile expects 'log-tag <tag>' or 'on <step> [drop] [format <fmt>] [sd <fmt>]'.");
        }
        else if (LogSteps.Find(_context[1]) is { } step)
        {
            On(step);
        }
        else
        {
            _context.Alert($"'on' expects one of {string.Join(", ", LogSteps.Names)} but got '{_context[1]}'.");
        }
    }

    private void On(LogStep step)
    {
        var line = _profile.Lines.GetValueOrDefault(step) ?? new ProfileLine(_profile.Name, false, null, null);
        for (int i = 2; i < _context.Words.Count; i++)
        {
            string word = _context[i];
            if (word != "drop" && (word is not ("format" or "sd") || ++i == _context.Words.Count))
            {
                _context.Alert($"'on' expects 'drop', 'format <fmt>' or 'sd <fmt>' but got '{word}'.");
                return;
            }

            line = word switch
            {
                "drop" => line with { Drops = true },
                "sd" => line with { Structured = Format(_context[i]) },
                _ => line with { Format = Format(_context[i]) },
            };
        }

        _profile.Lines[step] = line;
    }

    private LogFormat? Format(string text)
    {
        var sampleContext = new SampleContext
        {
            Places = SamplePlaces.Log, What = "log-profile", Place = _context.Place, Patterns = _context.Patterns,
            Pending = _context.Rules.Pending, Added = _context.Samples,
        };
        var format = LogFormat.Parse(text, sampleContext, out string error);
        if (format is null)
        {
            _context.Alert($"failed to parse the format : {error}.");
        }

        return format;
    }
}
