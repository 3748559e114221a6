using Buoy.Features.Setup;

namespace Buoy.Features.Sites.Editing;

/// <param name="Name">That of the <c>acme</c> section.</param>
/// <param name="Map">The map in which it keeps its challenges.</param>
internal sealed record AcmeAccount(string Name, string Map);

/// <summary>Finds or adds the lines that all sites with ACME share. It does no I/O.</summary>
internal sealed class AcmeAddition(ConfigDraft draft, WebSite site)
{
    /// <param name="frontend">The section that will order the certificate.</param>
    public AcmeAccount Make(ConfigSection frontend)
    {
        AllowExperimental(frontend);
        var sections = draft.Sections.FindAll(static section => section.Kind == "acme");
        if (sections is [])
        {
            var lines = site.AcmeSection();
            lines[0] += ConfigDraft.SharedMark;
            draft.AppendSection(frontend, lines, frontend);
            return new(WebSite.AcmeName, WebSite.AcmeMap);
        }

        if (sections is not [{ Header.IsConditional: false } only])
        {
            throw new AmbiguousEditException($"{sections[^1].Header.Place} is not the only possible acme section");
        }

        bool isByHttp = only.With("challenge").TrueForAll(
            static line => line.Word(1).Equals("HTTP-01", StringComparison.OrdinalIgnoreCase));
        if (!isByHttp || only.With("map") is not [var map] || map.Word(1).AsSpan().ContainsAny(" \"'\\#$,()"))
        {
            throw new AmbiguousEditException($"the acme section of {only.Header.Place} has no plain map for HTTP-01");
        }

        if (!only.With("contact").Exists(line => line.Word(1) == site.Contact))
        {
            draft.Notes.Add($"the site uses the account of {only.Header.Place}, whose contact stays as it is");
        }

        return new(only.Name, map.Word(1));
    }

    /// <summary>The parser must have read that line when it comes to the frontend.</summary>
    private void AllowExperimental(ConfigSection frontend)
    {
        var globals = draft.Sections.TakeWhile(s => s != frontend).Where(static s => s.Kind == "global").ToList();
        if (globals.Exists(static global => global.With(WebSite.Experimental).Exists(static l => !l.IsConditional)))
        {
            return;
        }

        string line = WebSite.Experimental + ConfigDraft.SharedMark;
        if (globals is [var first, ..])
        {
            draft.InsertBelow(first.Header, first.Indent + line);
            return;
        }

        draft.InsertAbove(frontend.Header.File.Sections[0].Header,
            $"{frontend.Header.Indent}global{ConfigDraft.SharedMark}", frontend.Indent + line);
    }
}
