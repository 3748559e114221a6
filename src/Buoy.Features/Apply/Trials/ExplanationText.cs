using Buoy.Balancer.Trials;
using Buoy.Control;

namespace Buoy.Features.Apply.Trials;

/// <summary>What <c>buoy explain URL</c> prints for people.</summary>
internal static class ExplanationText
{
    private const int MaxNames = 4;

    public static IEnumerable<string> Lines(UrlExplanation explanation) =>
        Rows(explanation).Select(static row => PrintableText.Of($"{row.Label,-13}{row.Text}"));

    private static IEnumerable<(string Label, string Text)> Rows(UrlExplanation explanation)
    {
        yield return ("connection", $"from {explanation.From} to {explanation.To}");
        if (explanation.Certificate is { } certificate)
        {
            yield return ("certificate", Describe(certificate));
        }

        var way = Way(explanation);
        if (explanation.Http2 is { } other)
        {
            way = [("version", "HTTP/1.1"), .. way, ("version", "HTTP/2, as browsers use it"), .. Way(other)];
        }

        foreach (var row in way)
        {
            yield return row;
        }
    }

    private static IEnumerable<(string Label, string Text)> Way(UrlExplanation explanation)
    {
        foreach (var step in explanation.Steps)
        {
            string place = step.File is null ? "" : $"{Path.GetFileName(step.File)}:{step.Line}: ";
            yield return (step.Kind, place + step.Text);
        }

        yield return ("result", ResultOf(explanation));
        foreach (string line in explanation.Request ?? explanation.Response?.Skip(1) ?? [])
        {
            yield return ("", line);
        }

        foreach (string caveat in explanation.Caveats)
        {
            string why = caveat switch
            {
                Caveat.Random => "the next request may go another way",
                Caveat.State => "here all servers are up, all tables empty and all addresses local",
                _ => "reaches no service here",
            };
            yield return ("note", $"{caveat} took part, and {why}");
        }
    }

    private static string Describe(ExplainedCertificate certificate)
    {
        if (certificate.StandIn)
        {
            return $"a stand-in, because {certificate.File} or its key is missing here";
        }

        if (certificate.Acme)
        {
            return $"{certificate.File}, or the later one from ACME";
        }

        int more = certificate.Names.Count - MaxNames;
        string names = string.Join(", ", certificate.Names.Take(MaxNames)) + (more > 0 ? $" and {more} more" : "");
        string text = $"{certificate.File ?? "generated"}, for {names}, until {certificate.NotAfter:yyyy-MM-dd}";
        return certificate.Fault is null ? text : $"{text}; it {certificate.Fault}";
    }

    private static string ResultOf(UrlExplanation explanation) => explanation.Result switch
    {
        "forwarded" when explanation.Request is null => "a server gets the connection",
        "forwarded" => "a server gets this request:",
        "responded" => $"{explanation.Status}, from the balancer itself:",
        "no_server" => $"backend {explanation.Backend} has no server",
        "closed" => "the balancer closes the connection",
        "no_handshake" => "the TLS handshake fails",
        "no_listener" => "nothing listens there",
        "loop" => "the balancer keeps sending the request to itself",
        _ => "not known, because the rules wait for more than this request has",
    };
}
