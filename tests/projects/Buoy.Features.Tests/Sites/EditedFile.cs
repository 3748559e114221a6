using Buoy.Balancer.Loading;
using Buoy.Features.Setup;
using Buoy.Features.Sites;
using Buoy.Features.Sites.Editing;

namespace Buoy.Features.Tests;

/// <summary>A haproxy.cfg on the disk. Each edit reads it with the real parser, and so checks the one before.</summary>
internal sealed class EditedFile : IDisposable
{
    private static readonly LoadOptions Options = new()
    {
        StandInName = "stand-in.test", FindUser = static _ => 0, FindGroup = static _ => 0,
        QuicProblem = static () => null, Variable = static name => name == "CERTIFICATE" ? "/site.pem" : null,
    };

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("buoy-edits-");

    public EditedFile(string text) => File.WriteAllBytes(Path, System.Text.Encoding.UTF8.GetBytes(text));

    public string Path => System.IO.Path.Combine(_directory.FullName, "haproxy.cfg");

    /// <summary>It has a byte order mark as a character.</summary>
    public string Text => System.Text.Encoding.UTF8.GetString(File.ReadAllBytes(Path));

    public static string Style(string name) => File.ReadAllText(System.IO.Path.Combine(Styles, $"{name}.cfg"));

    public static string Styles =>
        System.IO.Path.Combine(Buoy.Tests.SharedData.Repository, "tests/projects/Buoy.Features.Tests/Sites/styles");

    /// <param name="tls">plain, cert or acme.</param>
    public static WebSite Site(string tls, params string[] names) => WebSite.Parse(new(
        names, ["10.9.0.1:80", "[2001:db8::2]:81"], tls == "cert" ? "a.pem" : null, null,
        tls == "acme" ? "admin@example.com" : null));

    public ConfigDraft Read() => new DraftFiles([Path], Options).Read();

    public void Edit(Action<ConfigDraft> edit)
    {
        var draft = Read();
        edit(draft);
        draft.Edits().ForEach(static file => File.WriteAllBytes(file.Path, file.After));
    }

    public void Add(WebSite site) => Edit(draft => new SiteAddition(draft, site).Make());

    public void Remove(params string[] names) => Edit(draft => new SiteRemoval(draft, names).Make());

    public void Dispose() => _directory.Delete(recursive: true);
}
