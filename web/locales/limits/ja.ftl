
## Large files

download-too-large = { $size }、大きすぎるためプレーヤーでは表示できません（上限 { $n } MB）
js-danmaku-left-out = コメントが多すぎるため、{ $n } 件を均等に間引いて表示しています。すべてのコメントは「詳細」のファイルに含まれています。
reason-invalid-manifest = 動画のファイル一覧を保存できませんでした: { $why }。ノードのログを添えて開発者に知らせてください。
reason-large-subtitles = 字幕の上限 { $n } MB を超えています。保存されますが、表示されません
history-limit = Takeout の watch-history.html、ZIP、tgz ファイルも使えます。サイズの上限は展開後も含めて 256 MB です。
history-too-large = ファイルが大きすぎます。上限は { $n } MB です。圧縮ファイルの場合は、展開して履歴のファイルだけをインポートしてください。
history-unpacks-too-large = 展開後のサイズが大きすぎます。上限は { $n } MB です。履歴のファイルだけをインポートするか、期間を短くしてエクスポートしてください。
history-too-many-files = 圧縮ファイル内のファイルが多すぎます。上限は { $n } 個です。展開して履歴のファイルだけをインポートしてください。
history-too-many-videos = ファイル内の動画が多すぎます。上限は { $n } 件です。期間を短くしてエクスポートしてください。
history-damaged = ファイルが破損しているか、不完全か、暗号化されています。もう一度ダウンロードまたはエクスポートしてください。
history-partly-damaged = ファイルの一部が破損または欠落しているため、読み取れた項目だけを使いました。残りをインポートするには、もう一度エクスポートしてください。
history-unknown-dates = 日付を読み取れなかった項目が { $n } 件あり、日付は推定です。正確な日付が必要な場合は、JSON 形式でエクスポートしてください。
history-advertisements = 広告 { $n } 件を除外しました。
history-interrupted = アップロードが中断されました。もう一度送信してください。
history-malformed = リクエストがファイルを含む完全なフォームではありません。マルチパートフォームの「history」フィールドでファイルを送信してください。
history-upload-timed-out = アップロードが { $n } 分以内に終わりませんでした。ZIP で圧縮するか、より速い回線を使ってください。
history-timed-out = ファイルの読み込みが { $n } 分以内に終わりませんでした。期間を短くしてエクスポートしてください。
history-busy = ほかの視聴履歴をインポート中です。数分後にもう一度お試しください。
history-no-python = このファイルに必要なツールをインストール中です。数分後にもう一度お試しください。
history-no-space = ノードのディスクの空き容量が足りません。管理者に連絡してください。
