using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary><c>option httpchk</c> and the other options that choose a check, and <c>external-check</c>.</summary>
internal sealed class CheckOptionParser(LoadingContext context, ProxySettings settings, string proxy = "")
{
    /// <summary>Returns true for the options that this class parses.</summary>
    public static bool Knows(string option) => option is "httpchk" or "tcp-check" or "ssl-hello-chk" or "mysql-check"
        or "pgsql-check" or "redis-check" or "smtpchk" or "ldap-check" or "spop-check"
        or "external-check";

    /// <summary>Reads <c>option NAME …</c>.</summary>
    public void Option(string name)
    {
        int max = name switch { "httpchk" => 4, "mysql-check" => 3, "pgsql-check" => 2, "smtpchk" => 2, _ => 0 };
        if (!context.AtMostAfter(1 + max, $"option {name}"))
        {
            return;
        }

        switch (name)
        {
            case "httpchk":
                Http();
                break;
            case "mysql-check":
                Mysql();
                break;
            case "pgsql-check" when context[2] != "user" || context[3].Length == 0:
                context.Alert("'option pgsql-check' expects 'user <username>' as argument.");
                break;
            case "pgsql-check":
                Choose(CheckKind.Pgsql);
                settings.CheckRules = settings.CheckRules with { User = context[3] };
                break;
            case "smtpchk":
                bool given = context[2] is "HELO" or "EHLO" && context[3].Length > 0;
                Choose(CheckKind.Smtp);
                settings.CheckRules = settings.CheckRules with
                {
                    Hello = given ? $"{context[2]} {context[3]}" : "HELO localhost",
                };
                break;
            default:
                Choose(name switch
                {
                    "tcp-check" => CheckKind.Tcp,
                    "ssl-hello-chk" => CheckKind.SslHello,
                    "redis-check" => CheckKind.Redis,
                    "ldap-check" => CheckKind.Ldap,
                    "spop-check" => CheckKind.Spop,
                    _ => CheckKind.External,
                });
                settings.TcpCheckOption = name == "tcp-check";
                break;
        }
    }

    /// <summary>Reads <c>external-check command|path</c>.</summary>
    public void External()
    {
        string which = context[1];
        if (which.Length == 0)
        {
            context.Alert("missing argument after 'external-check'.");
        }
        else if (which is not ("command" or "path"))
        {
            context.Alert($"'external-check' expects command or path, but got '{which}'.");
        }
        else if (context[2].Length == 0)
        {
            context.Alert($"missing argument after '{which}'.");
        }
        else if (context.AtMost(2))
        {
            settings.CheckRules = which == "command"
                ? settings.CheckRules with { Command = context[2] }
                : settings.CheckRules with { Path = context[2] };
        }
    }

    private void Choose(CheckKind kind)
    {
        settings.Check = kind;
        settings.TcpCheckOption = false;
    }

    private void Mysql()
    {
        string? user = null;
        bool old = false;
        if (context[2].Length > 0)
        {
            if (context[2] != "user")
            {
                context.Alert($"'option mysql-check' expects user or nothing, but got '{context[2]}'.");
                return;
            }

            if (context[3].Length == 0)
            {
                context.Alert("'option mysql-check user' expects <username> as argument.");
                return;
            }

            if (context[4] is not ("" or "post-41" or "pre-41"))
            {
                context.Alert($"expected post-41, pre-41 or nothing after the user's name, but got '{context[4]}'.");
                return;
            }

            user = context[3];
            old = context[4] == "pre-41";
        }

        Choose(CheckKind.Mysql);
        settings.CheckRules = settings.CheckRules with { User = user, Pre41 = old };
    }

    private void Http()
    {
        string a = context[2];
        string b = context[3];
        string version = context[4].Length > 0 ? context[4] : "HTTP/1.0";
        var headers = new List<(string, string)>();
        if (context[5].Length > 0)
        {
            headers.Add(("host", context[5]));
        }

        string? body = null;
        int hidden = version.IndexOfAny(['\r', '\n']);
        if (hidden >= 0)
        {
            context.WarningTight(
                "'option httpchk' has headers or a body after its version, which HAProxy 3.2 refuses. Move them to "
                + "http-check send.");
            string rest = version[hidden..].TrimStart('\r')[1..];
            version = version[..hidden];
            if (!ParseHiddenHeaders(rest, headers, ref body))
            {
                context.Alert($"'option httpchk' : unable to parse the request '{rest}\n'.");
                return;
            }
        }

        Choose(CheckKind.Http);
        HttpCheckConfig? request = null;
        if (a.Length > 0)
        {
            string method = b.Length == 0 ? "OPTIONS" : a;
            string uri = b.Length == 0 ? a : b;
            request = new HttpCheckConfig(method, uri, version)
            {
                Headers = [.. headers.Select(h => (h.Item1, HeaderValue(h.Item2)))],
                Body = body is null ? null : new CheckText(body),
            };
        }

        CheckRuleParser.SetOption(settings, request);
    }

    /// <summary>Parses the host argument as a log format. Other header values are plain text.</summary>
    private CheckText HeaderValue(string text)
    {
        try
        {
            if (text == context[5])
            {
                return new CheckFormats(context, proxy).Text(text);
            }

            return new CheckText(text);
        }
        catch (ConfigurationException e)
        {
            context.Mistake($"'option httpchk' has the invalid host '{text}': {e.Message}. Write %% for a plain %.");
            return new CheckText(text);
        }
    }

    private static bool ParseHiddenHeaders(string text, List<(string, string)> headers, ref string? body)
    {
        while (text.Length > 0)
        {
            int end = text.IndexOf('\n');
            string line = (end < 0 ? text : text[..end]).TrimEnd('\r');
            text = end < 0 ? "" : text[(end + 1)..];
            if (line.Length == 0)
            {
                body = text.Length > 0 ? text : null;
                return true;
            }

            int colon = line.IndexOf(':');
            if (colon <= 0)
            {
                return false;
            }

            string name = line[..colon];
            if (!name.Equals("content-length", StringComparison.OrdinalIgnoreCase)
                && !name.Equals("transfer-encoding", StringComparison.OrdinalIgnoreCase))
            {
                headers.Add((name, line[(colon + 1)..].Trim(' ', '\t')));
            }
        }

        return true;
    }
}
