using System.Diagnostics;
using Buoy.Features.Apply;
using Buoy.Features.Apply.Sharing;
using Buoy.Linux.Files;

namespace Buoy.Features.Tests;

/// <summary>
/// Modes and links in an apply. One directory is first the source's and then the other node's: shell lines lay each
/// out, and "w FILE TEXT" writes a file.
/// </summary>
public sealed class FileLayoutTests : IDisposable
{
    private const string Key = "'PRIVATE KEY'", Colours = "w blue B; w green G; ";

    /// <summary>Not below TMPDIR, which may be private and would then protect every file.</summary>
    private readonly string _root = Directory.CreateDirectory($"/tmp/buoy-layout-{Guid.NewGuid():N}").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("mkdir -m 750 a; mkdir -m 700 a/b; w a/b/k K", "", "a/b/k", "a/750 a/b/700 a/b/k=K:644")]
    [InlineData("mkdir -m 700 a; w a/k K", "mkdir a; w a/k K", "a a/k", "a/700 a/k=K:644")]
    [InlineData("mkdir -m 700 a; w a/k K", "mkdir a", "a/k", "a/755 a/k=K:600")]
    [InlineData("mkdir -m 750 a; w a/k K", "mkdir a", "a/k", "a/755 a/k=K:640")]
    [InlineData("mkdir a; w a/k K", "mkdir -m 700 a", "a a/k", "a/700 a/k=K:644")]
    [InlineData("mkdir -m 700 a; w a/k K; ln -s a/k k", "", "k", "k=K:600")]
    [InlineData("w k K; chmod 600 k", "w k K; ln k other", "k", "k=K:600 other=K:644")]
    [InlineData("w k " + Key, "w k old; chmod 600 k", "k", "k=PRIVATE KEY:600")]
    public void Modes_LetNobodyReadMoreThanAtTheSource(string source, string here, string named, string after) =>
        Assert.Equal(after, Apply(Pack(source, named), here));

    [Theory]
    [InlineData(Colours + "ln -s green x", Colours + "ln -s blue x", "x", "blue=B:644 green=G:644 x>green")]
    [InlineData(Colours + "ln -s green x", "w blue B; ln -s blue x", "x", "blue=B:644 green=G:644 x>green")]
    [InlineData("w green N; ln -s green x", Colours + "ln -s blue x", "x", "blue=B:644 green=G:644 x=N:644")]
    [InlineData("w blue N; ln -s blue x", "w blue B; ln -s blue x", "x blue", "blue=N:644 x>blue")]
    [InlineData("w x N", "w blue B; ln -s blue x", "x", "blue=B:644 x=N:644")]
    [InlineData("w x N", "w blue B; ln blue x", "x", "blue=B:644 x=N:644")]
    [InlineData("w x N", "ln -s nothing x", "x", "x=N:644")]
    [InlineData("", "w blue B; ln -s blue x", "x", "blue=B:644")]
    [InlineData("w blue N; w x B", "w blue B; ln -s blue x", "x blue", "blue=N:644 x=B:644")]
    [InlineData("w a N; ln -s a b", "w b B; ln -s b a", "a b", "a=N:644 b=N:644")]
    [InlineData("w g G; ln -s g m; ln -s m x", "w b B; ln -s b m; ln -s m x", "x", "b=B:644 m>b x=G:644")]
    [InlineData("mkdir a; ln -s a d; w d/x N", "mkdir a; ln -s a d; w d/x B", "d/x", "a/755 a/x=N:644 d>a")]
    public void Links_LeadToNoFileThatWasNotNamed(string source, string here, string named, string after) =>
        Assert.Equal(after, Apply(Pack(source, named), here));

    [Theory]
    [InlineData("mkdir green; ln -s green d; w d/x G")]
    [InlineData("mkdir d; w d/x G")]
    [InlineData("mkdir d")]
    public void Link_ToAnotherDirectory_IsRefused(string source)
    {
        var set = Pack(source, "d/x");
        var e = Assert.Throws<IOException>(() => Apply(set, "mkdir blue; ln -s blue d; w d/x B"));
        Assert.Contains($"is a link to {_root}/etc/blue here", e.Message);
        Assert.Equal("blue/755 blue/x=B:644 d>blue", Tree());
    }

    [Fact]
    public void Format1_WhichNamesNoDirectoryOrLink_IsInstalledPrivately()
    {
        var set = new FileSet(Pack($"mkdir a; w a/f F; w k {Key}; w x N", "a/f k x").Items);
        Assert.Equal(
            "a/700 a/f=F:644 blue=B:644 k=PRIVATE KEY:600 x=N:644", Apply(set, "w blue B; ln -s blue x"));
    }

    [Fact]
    public void Format2_ToAReaderOfFormat1_HasAPrivateKeyAndOneMoreAbsentFile()
    {
        byte[] bytes = Pack($"mkdir -m 700 a; w a/k {Key}", "a/k").ToBytes();
        bytes[bytes.AsSpan().IndexOf("format-2"u8)] = (byte)'x';
        var set = FileSet.Read(bytes);
        Assert.Equal([(FileKind.File, AtomicFile.OwnerOnly), (FileKind.Absent, 0)],
            set.Items.Select(i => (i.Kind, i.Mode)));
        Assert.Equal(FileKind.Absent, FileItem.Of(set.Items[1].Path).Kind);
    }

    private FileSet Pack(string source, string named)
    {
        Lay(source);
        var set = FileSet.Pack([.. named.Split(' ').Select(n => $"{_root}/etc/{n}")], withKeys: true);
        Assert.Empty(Installer(set).Changes);
        return set;
    }

    private string Apply(FileSet set, string here)
    {
        Lay(here);
        string before = Tree();
        Assert.NotEmpty(Installer(set).Difference("n2"));
        Installer(set).Rehearse();
        Assert.Equal(before, Tree());
        Installer(set).Install();
        Assert.Empty(Installer(set).Changes);
        return Tree();
    }

    private FileInstaller Installer(FileSet set) => new(
        FileSet.Read(set.ToBytes()), [$"{_root}/etc"], LocalFiles.None, new FileStore($"{_root}/store"),
        new FileTools(_root));

    private void Lay(string lines) =>
        Shell("""umask 22; chmod 755 .; rm -rf etc; mkdir etc; cd etc; w() { printf "$2" >"$1"; }; """ + lines);

    private string Tree() => Shell("""
        find etc -mindepth 1 -type l -printf '%P>%l\n' -o -type d -printf '%P/%m\n' \
            -o -printf '%P=' -exec cat {} ';' -printf ':%m\n' | LC_ALL=C sort
        """).Trim().Replace('\n', ' ');

    private string Shell(string lines)
    {
        using var shell = Process.Start(
            new ProcessStartInfo("sh", ["-ec", lines]) { WorkingDirectory = _root, RedirectStandardOutput = true })!;
        string output = shell.StandardOutput.ReadToEnd();
        shell.WaitForExit();
        Assert.Equal(0, shell.ExitCode);
        return output;
    }
}
