# Health checks of the computer

health-tools-tested = { $tools }。テスト用フレームのエンコードと Deno でのスクリプト実行に成功しました。
health-tools-fault = ツールが動作しません: { $why }。
health-tools-repair = 破損したツールは自動で再インストールされます。解消しない場合は、サービスの制限とログを確認してください。
health-tools-restart = 原因を解消してから、ノードを再起動してください。
health-search = 検索
health-search-failed = 検索インデックスを更新できないため、検索で見つからない動画があります ({ $why })。
health-search-do = ディスクを確認してください。その後ノードを停止し、データフォルダー内の「search」フォルダーを削除してから起動してください。
health-permissions = アクセス権
health-permissions-open = データフォルダー内の秘密ファイル { $name } を、このコンピューターの全ユーザーが読み取れます。
health-permissions-do = データフォルダーに「chmod 700」を実行してください。exFAT や NTFS では、umask=077 とノードの実行ユーザーの uid を指定してマウントしてください。

# Faults of the tools

reason-tools-no-retry = 原因を解消してから、ノードを再起動してください。
reason-tools-noexec = ツールのフォルダーがあるディスクではプログラムを実行できません (noexec)。--tools-dir で別のディスクのフォルダーを指定してください
reason-tools-read-only = ツールのフォルダーが読み取り専用か、別のユーザーのものです。--tools-dir で別のフォルダーを指定してください
reason-tools-file-system = ツールのフォルダーのファイルシステムにはツールを保存できません。--tools-dir で別のディスクのフォルダーを指定してください
reason-tools-pip = pip をインストールできません: { $why }
reason-tools-pip-missing = pip がないため、Python のパッケージをインストールできません。Debian の場合は `apt install python3-venv` を実行してください
reason-tools-filtered = { $name } がサービスのシステムコールフィルターによって強制終了されました (SIGSYS)。systemd のユニットに SystemCallErrorNumber=EPERM を追加してください
reason-tools-processor = { $name } に必要な命令がこの CPU にありません (SIGILL)。仮想マシンでは CPU の種類に `host` を選んでください
reason-tools-overloaded = { $name } のテストが完了しませんでした。負荷が高いか、メモリが不足している可能性があります
reason-tools-broken = { $name } のテストに失敗しました: { $why }
reason-tools-no-frame = テスト用フレームが出力されませんでした
