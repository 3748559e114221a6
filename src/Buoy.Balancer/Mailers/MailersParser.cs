using System.Net;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Mailers;

/// <summary>mailers sections, and the email-alert lines that name them (configuration manual 3.6, 4.2).</summary>
internal sealed class MailersParser(ParseContext context, string name)
{
    private static readonly string[] Levels = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
    private readonly List<IPEndPoint> _mailers = [];
    private int _timeout = 10_000;

    public string Name => name;

    public SourcePlace Place { get; } = context.Place;

    public MailersConfig Build() => new(name, _mailers, _timeout);

    public void Parse()
    {
        switch (context.Keyword)
        {
            case "mailer":
                Mailer(context[1], context[2]);
                break;
            case "timeout":
                Timeout(context[1], context[2]);
                break;
            default:
                context.Alert($"unknown keyword '{context.Keyword}' in 'mailers' section");
                break;
        }
    }

    private void Mailer(string mailer, string text)
    {
        if (text.Length == 0)
        {
            context.Alert("'mailer' expects a name, and then an address with a port.");
            return;
        }

        try
        {
            var a = AddressParser.Parse(
                context, text, range: false, names: false, portNeeded: true, descriptors: false);
            _mailers.Add(new IPEndPoint(
                a.Address ?? throw new ConfigurationException($"invalid address: '{a.Host}' in '{text}'"), a.Port));
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'mailer {mailer}' : {e.Message}");
        }
    }

    private void Timeout(string what, string value)
    {
        if (what != "mail")
        {
            context.Alert(
                $"'timeout' expects mail, and then a time{(what.Length > 0 ? $", but got '{what}'" : "")}.");
        }
        else if (value.Length == 0)
        {
            context.Alert("'timeout mail' expects <time> as argument.");
        }
        else if (context.Time(value, out int ms, out string bad) != Units.TimeError.None)
        {
            context.AlertTight($"unexpected character '{bad}' in argument to <timeout mail>.");
        }
        else
        {
            _timeout = ms;
        }
    }

    /// <summary>Parses an email-alert line, and returns the section's settings with it applied.</summary>
    public static EmailAlertConfig? Alert(ParseContext context, EmailAlertConfig? before)
    {
        string what = context[1];
        string value = context[2];
        var alert = before ?? new EmailAlertConfig();
        switch (what)
        {
            case "":
                context.Alert("missing argument after 'email-alert'.");
                return before;
            case "from":
                alert = alert with { From = value };
                break;
            case "to":
                alert = alert with { To = value };
                break;
            case "mailers":
                alert = alert with { Mailers = value };
                break;
            case "myhostname":
                alert = alert with { HostName = value };
                break;
            case "level" when Array.IndexOf(Levels, value) < 0:
                context.Alert($"unknown log level 'level' after '{value}'");
                return before;
            case "level":
                alert = alert with { Level = Array.IndexOf(Levels, value) };
                break;
            default:
                context.Alert($"email-alert: unknown argument '{what}'.");
                return before;
        }

        return alert;
    }
}
